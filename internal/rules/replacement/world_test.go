package replacement

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// The world of TestSequences is a simulation. It imitates dockerd, the store, and the order in which an agent collects its evidence.

const (
	tick            = 20 * time.Second
	listingInterval = 5 * time.Minute
)

type role int

const (
	unlisted role = iota
	worker
	voter
	awaitsVote
)

type swarm struct {
	timeline workload.Fork
	roles    map[string]role
}

type machine struct {
	name, nodeID   string
	isOn, isWorker bool
	// swarm is the one that the disk belongs to, and managers are the hosts whose addresses it has.
	swarm    *swarm
	managers []*machine
	accepted time.Time
	record
}

// record is what an agent remembers under one node ID.
type record struct {
	timeline workload.Fork
	presence Presence
	refuted  []string
	verdict  *Verdict
	reached  time.Time
	// hasLearnt means that the host has had a deserved verdict.
	hasLearnt bool
}

type world struct {
	*rand.Rand
	t      *testing.T
	now    time.Time
	hosts  []*machine
	real   *swarm
	stored []Recovery
	// accepted has the last acceptance in the store, by timeline.
	accepted map[string]time.Time
	// recovered has the IDs of the timelines that have become the real swarm.
	recovered                map[string]bool
	isStoreDown, hasAutolock bool
	names                    int
	history                  []string
}

func (w *world) newName(prefix string) string {
	w.names++
	return fmt.Sprint(prefix, w.names)
}

func (w *world) all(fits func(*machine) bool) []*machine {
	return slices.DeleteFunc(slices.Clone(w.hosts), func(h *machine) bool { return !fits(h) })
}

func (h *machine) role() role { return h.swarm.roles[h.nodeID] }

func (w *world) isMember(h *machine) bool { return h.swarm == w.real && h.role() != unlisted }

func (w *world) voters(s *swarm) []*machine {
	return w.all(func(h *machine) bool { return h.swarm == s && h.role() == voter })
}

// isUnlocked ignores a wrong verdict, which would otherwise hide the swarm that it stops.
func (w *world) isUnlocked(h *machine) bool {
	return h.isOn && (!w.hasAutolock || !h.hasLearnt || h.isWorker)
}

func (w *world) hasLeader(s *swarm) bool {
	margin := 2 * len(slices.DeleteFunc(w.voters(s), func(h *machine) bool { return !w.isUnlocked(h) }))
	for _, r := range s.roles {
		if r == voter {
			margin--
		}
	}
	return margin > 0
}

func (w *world) works(h *machine) bool {
	return w.isUnlocked(h) && h.role() == voter && w.hasLeader(h.swarm)
}

// runDocker gives a host the role that its swarm has for it.
func (w *world) runDocker(h *machine) {
	if !w.isUnlocked(h) || h.role() == unlisted || !w.hasLeader(h.swarm) {
		return
	}
	if h.role() == awaitsVote {
		h.swarm.roles[h.nodeID] = voter
	}
	h.isWorker = h.role() == worker
	h.managers = w.voters(h.swarm)
}

// askSwarm is standing.AskSwarm.
func (w *world) askSwarm(manager, h *machine) (a Answer) {
	if !w.works(manager) {
		return a
	}
	r := manager.swarm.roles[h.nodeID]
	a.Timeline = manager.swarm.timeline
	a.Membership = map[role]Membership{unlisted: Removed, worker: Member, voter: Member, awaitsVote: Stale}[r]
	if r != unlisted {
		a.Listing = &Listing{IsVoter: r == voter}
	}
	return a
}

// answer is Agent.AnswerStanding.
func (w *world) answer(manager, h *machine) Answer {
	a := w.askSwarm(manager, h)
	a.Hostname = manager.name
	a.Timeline = cmp.Or(a.Timeline, manager.timeline)
	a.Presence = manager.presence
	if manager.verdict != nil {
		a.Presence = a.Presence.Interrupted()
	}
	a.Accepted = manager.accepted
	a.Refuted = manager.refuted
	a.Replaced = manager.verdict.Recovery()
	return a
}

func (w *world) evidence(h *machine) Evidence {
	if !h.isWorker && h.timeline != h.swarm.timeline { // it is in the log
		h.timeline = h.swarm.timeline
		h.verdict = nil
	}
	e := Evidence{IsWorker: h.isWorker, HasLog: !h.isWorker, Timeline: h.timeline, Presence: h.presence.Interrupted(), Accepted: h.accepted, Previous: h.verdict}
	e.Refuted = h.refuted
	if w.works(h) {
		e.Presence = h.presence
		e.Managers = append(e.Managers, w.askSwarm(h, h))
	}
	for _, i := range w.Perm(len(h.managers)) {
		if manager := h.managers[i]; manager != h && manager.isOn && !manager.isWorker {
			e.Managers = append(e.Managers, w.answer(manager, h))
		}
	}
	return e
}

// decide is standing.Check.
func (w *world) decide(h *machine) (isConfirmed bool) {
	e := w.evidence(h)
	if i := slices.IndexFunc(e.Managers, Answer.Confirms); h.isWorker && i >= 0 && Decide(e) == nil {
		h.timeline = e.Managers[i].Timeline
		h.verdict = nil
		return true
	}
	if !w.isStoreDown {
		e.Recoveries = w.stored
		e.Accepted = later(e.Accepted, w.accepted[h.timeline.ID])
		h.reached = w.now
	}
	h.verdict = Decide(e)
	h.refuted = Refute(e)
	return !w.isStoreDown && !h.isWorker
}

// runAgent is a round of the agent's sentry.
func (w *world) runAgent(h *machine) {
	if h.isWorker {
		if w.decide(h) {
			h.presence = Presence{}.SeenAt(w.now)
		}
		return
	}
	if !w.works(h) {
		h.presence = h.presence.Interrupted()
	}
	isDue := !w.works(h) || h.presence.IsSilent() || h.verdict != nil || w.isStoreDown || w.now.Sub(h.reached) >= listingInterval
	if isDue && !w.decide(h) {
		h.presence = h.presence.CutOff(h.reached, w.now)
	} else if w.works(h) && h.verdict == nil {
		h.presence = h.presence.SeenAt(w.now)
	}
}

// wait lets the agents see each change before dockerd reacts to it.
func (w *world) wait(d time.Duration) {
	for end := w.now.Add(d); w.now.Before(end); {
		w.now = w.now.Add(tick)
		for _, i := range w.Perm(len(w.hosts)) {
			if h := w.hosts[i]; h.isOn {
				previous := h.verdict
				w.runAgent(h)
				w.check(h, previous)
			}
		}
		for _, h := range w.hosts {
			w.runDocker(h)
		}
	}
}

func (w *world) power(isOn bool, hosts ...*machine) {
	for _, h := range hosts {
		if h.isOn != isOn {
			h.presence = h.presence.Interrupted()
			h.reached = w.now
		}
		h.isOn = isOn
	}
}

// join makes a host a new node of the real swarm.
func (w *world) join(h *machine, as role) {
	h.nodeID = w.newName("node")
	h.swarm = w.real
	h.record = record{timeline: w.real.timeline}
	h.isWorker = as == worker
	w.real.roles[h.nodeID] = as
	h.managers = w.voters(w.real)
}

func (w *world) newHost() *machine {
	h := &machine{name: w.newName("host"), isOn: true, swarm: w.real}
	w.hosts = append(w.hosts, h)
	return h
}

// fork begins a timeline, whose first backup takes a while. The store has too little evidence to show a rehearsal.
func (w *world) fork() workload.Fork {
	f := workload.Fork{ID: w.newName("timeline"), Started: w.now.Add(time.Second)}
	w.wait(tick)
	w.stored = append(w.stored, Recovery{Fork: f})
	return f
}
