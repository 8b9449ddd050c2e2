package notify

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// State must survive a restart, so that nothing is reported twice.
type State struct {
	Conditions map[string]Condition `json:"conditions"`
	// Pinged is the last success of each schedule that was pinged.
	Pinged map[string]time.Time `json:"pinged"`
	// Step is the time of the autopilot's last step that was reported.
	Step time.Time `json:"step,omitzero"`
	// Waiting has the messages that are not delivered yet, by the name of the recipient.
	Waiting map[string][]Waiting `json:"waiting,omitempty"`

	changed bool
	// alerts are for the other agents.
	alerts map[string]health.Alert
	// isMute means that this agent reaches none of its recipients.
	isMute bool
}

// Condition is a problem that was found.
type Condition struct {
	Since time.Time `json:"since"`
	Seen  time.Time `json:"seen"`
	// Notified is when a message about it was last queued.
	Notified time.Time `json:"told"`
	// Warning means that its kind is Warning.
	Warning bool `json:"warning,omitempty"`
	// Delivered means that a target has that message, or that it is not to be sent.
	Delivered bool `json:"delivered"`
	// Sender is the node ID of the manager that has sent the first message, if that is another one.
	Sender string `json:"sender,omitempty"`
	// Silenced is when it last had a cause.
	Silenced time.Time `json:"silenced,omitzero"`
	// ExplainedSlots is the number of a schedule's missed slots that another alarm accounts for.
	ExplainedSlots int `json:"explained_slots,omitempty"`
	// Unreachable names the managers that were unreachable while a finding with that code lasted.
	Unreachable []string `json:"unreachable,omitempty"`
	// Aspects is nil in a condition that an earlier release has saved.
	Aspects []Aspect `json:"aspects"`
}

// Aspect is one of quorum.Finding.Aspects.
type Aspect struct {
	Name   string    `json:"name"`
	Since  time.Time `json:"since"`
	Seen   time.Time `json:"seen"`
	IsTold bool      `json:"told,omitempty"`
}

// clone copies s without Waiting. A condition whose message no target has received does not count as
// notified in the copy, so the next process reports it if it persists.
func (s State) clone() State {
	c := State{Conditions: map[string]Condition{}, Pinged: map[string]time.Time{}, Step: s.Step}
	maps.Copy(c.Pinged, s.Pinged)
	for key, condition := range s.Conditions {
		if !condition.Delivered {
			condition.Notified = time.Time{}
		}
		c.Conditions[key] = condition
	}
	return c
}

// resume returns the saved messages for a recipient, except those that will be written again.
func (s State) resume(name string) (all []*Waiting) {
	for _, w := range s.Waiting[name] {
		if c, open := s.Conditions[w.Key]; !open || c.Delivered {
			all = append(all, &w)
		}
	}
	return all
}

func (s *State) delivered(key string) {
	if c, ok := s.Conditions[key]; ok && !c.Delivered {
		c.Delivered = true
		s.Conditions[key], s.changed = c, true
	}
}

// event is a message about a condition.
type event struct {
	key  string
	kind Kind
	Message
}

const (
	// reportDelay is how long a problem of the swarm must last before it is reported,
	// and resolveDelay how long it must be absent before its end is reported: an
	// election takes some seconds.
	reportDelay  = 30 * time.Second
	resolveDelay = time.Minute
	// reminderInterval is the time between two messages about a problem that lasts.
	reminderInterval = 24 * time.Hour
	// Most warnings end by themselves or are not urgent. People who get a message for each stop reading them.
	warningDelay    = 10 * time.Minute
	warningReminder = 7 * reminderInterval
	// healingDelay is how long the retries and the first backups may take. A large backup can take longer, but so can a hung one.
	healingDelay = time.Hour
	// maxConditions limits the state that a report can create.
	maxConditions = 256
)

func (f finding) delay(r *health.Report) time.Duration {
	switch {
	case f.Code == quorum.CodeHostReplaced && !f.swarm: // no other agent reports this host, and its services may run
		return 0
	case f.heals:
		return healingDelay
	case f.kind == Warning:
		return warningDelay
	case isOfSwarm(f.key), hasPeer(r, ""): // another agent may be about to send the same
		return reportDelay
	}
	return 0
}

func (f finding) reminder() time.Duration {
	if f.kind == Warning && !f.isUrgentCause {
		return warningReminder
	}
	return reminderInterval
}

// change updates s and returns the messages to send. wants is as Options.On.
func (s *State) change(r *health.Report, wants func(Kind) bool) []event {
	notified := s.newSteps(r)
	now := findings(r)
	s.silence(r, now, wants)
	now = mergeByKey(now)
	s.silenceMissed(r, now, wants)
	now = groupByNode(r, now)
	s.alerts = map[string]health.Alert{}
	for _, f := range now {
		if e := s.begin(r, f); e != nil {
			notified = append(notified, *e)
		}
		if c, isOpen := s.Conditions[f.key]; isOpen && wants(f.kind) {
			s.alerts[f.key] = health.Alert{
				Active: !f.isSilenced, Due: c.Notified.IsZero() && c.isDue(r, f, nil), Aspects: f.aspects,
				IsHindered: !f.isSilenced && c.isSettling(r, f),
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(s.Conditions)) {
		if e := s.end(r, now, key, s.Conditions[key]); e != nil {
			notified = append(notified, *e)
		}
	}
	for key, c := range s.Conditions {
		alert, isWanted := s.alerts[key]
		isAbsent := !slices.ContainsFunc(now, func(f finding) bool { return f.key == key })
		if !c.Notified.IsZero() && (isWanted || (isAbsent && c.Sender == "")) {
			alert.Sent = c.Sender == ""
			alert.Warning = c.Warning
			alert.Told = c.told()
			s.alerts[key] = alert
		}
	}
	return notified
}

func (s *State) begin(r *health.Report, f finding) *event {
	c, before := s.Conditions[f.key]
	if !before {
		if len(s.Conditions) >= maxConditions && f.key != lostQuorum {
			return nil
		}
		c = Condition{Since: r.At}
		s.changed = true
	}
	defer func() { s.Conditions[f.key] = c }()
	if f.kind == Quorum && c.Warning { // it has become critical
		c.Notified = time.Time{}
		c.Sender = ""
	}
	c.Seen = r.At
	c.noteAspects(r, f)
	if f.Code == quorum.CodeUnreachable {
		names := slices.Concat(c.Unreachable, hostnames(managersWith(r, "unreachable")))
		slices.Sort(names)
		c.Unreachable = slices.Compact(names)
	}
	c.Warning = f.kind == Warning && (c.Warning || c.Notified.IsZero()) // an alarm stays one until its all-clear
	if f.isSilenced {
		c.Silenced = r.At
	}
	others := peersOn(r, f.key)
	if sender, hasSent := others.sender(); hasSent && (f.kind != Quorum || !sender.Warning) {
		if c.Notified.IsZero() {
			c.Notified = r.At
			c.Delivered = true
			c.Sender = sender.nodeID
			s.changed = true
		}
		c.noteTold(others.told())
	}
	if !c.isDue(r, f, others) || s.waitsFor(r, c, others) {
		return nil
	}
	m := f.message(r, c)
	if _, hasSent := others.sender(); !hasSent {
		c.Sender = ""
	}
	c.Notified = r.At
	c.Delivered = false
	c.Aspects = slices.DeleteFunc(c.Aspects, func(a Aspect) bool { return !a.Seen.Equal(r.At) })
	c.noteTold(f.aspects)
	s.changed = true
	return &event{f.key, f.kind, m}
}

func (s *State) end(r *health.Report, now []finding, key string, c Condition) *event {
	if slices.ContainsFunc(now, func(f finding) bool { return f.key == key }) {
		return nil
	}
	gone, isOver := s.isOver(r, key, c)
	if !isOver {
		return nil
	}
	notified := !c.Notified.IsZero()
	isOwn := c.Sender == "" || (!hasPeer(r, c.Sender) && r.IsFirstAgent())
	if notified && isOwn && peersOn(r, key).areActive() {
		return nil // it lasts on another manager
	}
	delete(s.Conditions, key)
	s.changed = true
	if gone || !notified || !isOwn {
		return nil // the agent that reported it also reports its end
	}
	if c.Warning {
		return &event{key, Warning, allClear(r, key, c, now)}
	}
	return &event{key, Recovery, allClear(r, key, c, now)}
}

func isOfSwarm(key string) bool {
	return !strings.HasPrefix(key, failing) && !strings.HasPrefix(key, missing)
}
