package notify

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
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
	// maxConditions limits the state that a report can create.
	maxConditions = 256
)

func (f finding) delay() time.Duration {
	switch {
	case f.kind == Warning:
		return warningDelay
	case isOfSwarm(f.key):
		return reportDelay
	}
	return 0
}

func (f finding) reminder() time.Duration {
	if f.kind == Warning {
		return warningReminder
	}
	return reminderInterval
}

// change updates s and returns the messages to send.
func (s *State) change(r *health.Report) []event {
	notified := s.newSteps(r)
	now := slices.DeleteFunc(findings(r), func(f finding) bool { // an alarm gets its all-clear before it goes on as a warning
		c := s.Conditions[f.key]
		return f.kind == Warning && !c.Warning && !c.Notified.IsZero()
	})
	for _, f := range now {
		if e := s.begin(r, f); e != nil {
			notified = append(notified, *e)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(s.Conditions)) {
		if e := s.end(r, now, key, s.Conditions[key]); e != nil {
			notified = append(notified, *e)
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
		c, s.changed = Condition{Since: r.At}, true
	}
	if f.kind == Quorum && c.Warning { // it has become critical
		c.Notified = time.Time{}
	}
	c.Seen, c.Warning = r.At, f.kind == Warning
	due := c.Notified.IsZero() || r.At.Sub(c.Notified) >= f.reminder()
	if !due || f.swarm && !r.IsFirstAgent() || r.At.Sub(c.Since) < f.delay() {
		s.Conditions[f.key] = c
		return nil
	}
	m := f.message(r, c)
	c.Notified, c.Delivered, s.changed = r.At, false, true
	s.Conditions[f.key] = c
	return &event{f.key, f.kind, m}
}

func (s *State) end(r *health.Report, now []finding, key string, c Condition) *event {
	if slices.ContainsFunc(now, func(f finding) bool { return f.key == key }) {
		return nil
	}
	gone, known := ended(r, key)
	notified, swarm := !c.Notified.IsZero(), isOfSwarm(key)
	if !known || notified && swarm && r.At.Sub(c.Seen) < resolveDelay {
		return nil
	}
	delete(s.Conditions, key)
	s.changed = true
	if gone || !notified {
		return nil // the agent that reported it also reports its end
	}
	if c.Warning {
		return &event{key, Warning, recoveryMessage(r, key, c)}
	}
	return &event{key, Recovery, recoveryMessage(r, key, c)}
}

func isOfSwarm(key string) bool {
	return !strings.HasPrefix(key, failing) && !strings.HasPrefix(key, missing)
}
