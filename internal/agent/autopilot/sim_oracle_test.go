package autopilot

import (
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

const (
	// noticeSeconds is how long a fault can last before a pilot sees it. A step within that time
	// cannot be distinguished from a step just before the fault.
	noticeSeconds = int((simInterval+probeInterval)/time.Second) + 1
	// maxRepeats is how often the same step may be done to a host once the faults have stopped.
	maxRepeats = 3
)

// hostSet has a bit for each index of fakeSwarm.hosts.
type hostSet uint32

func (s hostSet) count() int { return bits.OnesCount32(uint32(s)) }

// links lists, for each host, the hosts with which it could run raft, including itself.
type links []hostSet

// survives returns how many of the voters may fail, whichever they are. It is -1 without a quorum.
func (l links) survives(voters hostSet) int {
	fatal := voters.count()
	for lost := voters; lost > 0; {
		lost = (lost - 1) & voters
		led := false
		for i, peers := range l {
			led = led || (voters&^lost)>>i&1 == 1 && (peers&voters&^lost).count() > voters.count()/2
		}
		if !led {
			fatal = min(fatal, lost.count())
		}
	}
	return fatal - 1
}

// sample is the actual state during one second. absent contains the voters that are not linked with
// the leader.
type sample struct {
	links  links
	absent hostSet
}

type hostStep struct {
	kind membership.Kind
	host *fakeHost
}

// oracle records what really happened. It shares no code with the decider.
type oracle struct {
	samples     []sample
	pausedUntil time.Time
	// open is the last step that a pilot began, on the host target.
	open       membership.Event
	target     *fakeHost
	tookEffect bool
	lastStep   time.Time
	// lastTarget is the host whose role a pilot changed last.
	lastTarget *fakeHost
	// taken contains the steps that an operator could reverse, and reversed contains the steps that an
	// operator has reversed.
	taken, reversed map[hostStep]bool
	repeats         map[hostStep]int
	evicted         map[*fakeHost]bool
}

func newOracle() oracle {
	return oracle{taken: map[hostStep]bool{}, reversed: map[hostStep]bool{}, repeats: map[hostStep]int{}, evicted: map[*fakeHost]bool{}}
}

func (w *world) set(match func(*fakeHost) bool) (s hostSet) {
	for i, h := range w.hosts {
		if match(h) {
			s |= 1 << i
		}
	}
	return s
}

func (w *world) voterSet() hostSet { return w.set(func(h *fakeHost) bool { return h.voter }) }

func (w *world) links() links {
	l := make(links, len(w.machines))
	for i, a := range w.machines {
		l[i] = w.set(func(b *fakeHost) bool { return !a.logStuck && !b.logStuck && w.linked(a, b) })
	}
	return l
}

func (w *world) recordLinks() {
	w.samples = append(w.samples, sample{w.links(), w.set(func(h *fakeHost) bool {
		return h.voter && (h.down || w.leader != nil && !w.linked(h, w.leader))
	})})
}

func (w *world) recent(seconds int) []sample { return w.samples[max(0, len(w.samples)-seconds):] }

// recentlyAbsent returns the voters that were noticeably absent within replace_after.
func (w *world) recentlyAbsent() (all hostSet) {
	samples := w.recent(int(simReplaceAfter / time.Second))
	for i := range len(samples) - noticeSeconds {
		absent := ^hostSet(0)
		for _, m := range samples[i : i+noticeSeconds] {
			absent &= m.absent
		}
		all |= absent
	}
	return all
}

// judge applies a pilot's write, and checks its effect on the services and the journal.
func (w *world) judge(by *fakeHost, call string, do func() error) error {
	w.schedule()
	var before []task
	for _, t := range w.tasks {
		before = append(before, *t)
	}
	err := do()
	w.schedule()
	// The documentation allows these steps to stop a pinned task if they report it.
	mayStop := w.open.Attention && slices.Contains([]membership.Kind{membership.Restart, membership.Evict, membership.Separate, membership.Adopt}, w.open.Kind)
	for i, t := range w.tasks {
		if len(t.Mounts) > 0 && t.home != before[i].home {
			w.t.Errorf("%q starts %s on %s, and its data is on %s", w.open.Text, t.Name, t.home.name, before[i].home.name)
		}
		if t.host == nil && before[i].host != nil && !mayStop {
			w.t.Errorf("%q strands %s", w.open.Text, t.Name)
		}
	}
	w.tookEffect = w.tookEffect || w.hasEffect()
	if err == nil && call == "write "+JournalName {
		w.checkJournal(by)
	}
	return err
}

func (w *world) hasEffect() bool {
	n := w.find(func(h *fakeHost) bool { return h.listed && h.id == w.open.NodeID })
	switch w.open.Kind {
	case membership.Demote, membership.Retire:
		return n == nil || !n.voter
	case membership.Promote, membership.Confirm:
		return n != nil && n.voter
	case membership.Remove, membership.Evict, membership.Separate:
		return n == nil
	case membership.Rejoin:
		return w.target != nil && w.target.listed
	case membership.Restart:
		return n != nil && n.joinAddr == ""
	}
	return true
}

func (w *world) checkJournal(by *fakeHost) {
	events := w.journal().Events
	if len(events) == 0 {
		return
	}
	switch e := events[len(events)-1]; {
	case !e.At.Equal(time.Now()):
	case e.Outcome == membership.Begun:
		w.open, w.tookEffect, w.lastStep = e, false, time.Now()
		w.target = w.find(func(h *fakeHost) bool { return h.id == e.NodeID })
		w.checkBeginning(by, hostStep{e.Kind, w.target})
	case e.Outcome == membership.Done && !w.tookEffect:
		w.t.Errorf("%q is done, but had no effect", e.Text)
	}
}

func (w *world) checkBeginning(by *fakeHost, s hostStep) {
	if !w.stormy {
		w.repeats[s]++
	}
	// A promotion must be confirmed even if the label was put back. checkChange verifies that it stays.
	keepsLabel := s.kind == membership.Confirm && !w.open.Unlabel
	switch text := w.open.Text; {
	case time.Now().Before(w.pausedUntil):
		w.t.Errorf("%q begins during a pause", text)
	case by.config.Autopilot.Mode != "act":
		w.t.Errorf("%q begins on %s, which only advises", text, by.name)
	case w.reversed[s] && !keepsLabel || s.kind == membership.Retire && w.find(func(h *fakeHost) bool { return w.reversed[hostStep{s.kind, h}] }) != nil:
		w.t.Errorf("%q fights an operator", text)
	case s.kind == membership.Promote && w.evicted[s.host]:
		w.t.Errorf("%q, although it was evicted", text)
	case s.kind == membership.Promote && s.host.advertised != "":
		w.t.Errorf("%q, although its advertised address is closed", text)
	case w.repeats[s] > 2*maxRepeats: // each may fail once
		w.t.Errorf("%q repeats without end", text)
	}
}

// checkChange implements fakeSwarm.changed.
func (w *world) checkChange(by *fakeHost, verb string, h *fakeHost) {
	bit, kind := w.set(func(o *fakeHost) bool { return o == h }), w.open.Kind
	switch voters := w.voterSet(); verb {
	case "demote":
		w.checkMargin(voters|bit, voters, (by.config.Autopilot.Managers-1)/2, 0)
	case "promote": // the node may never come up, and then only the quorum must survive
		w.checkMargin(voters, voters|bit, 0, bit)
	case "remove":
		w.evicted[h] = kind == membership.Evict || w.evicted[h]
	}
	if (verb == "demote" || verb == "promote") && slices.Contains(w.machines, h) {
		w.lastTarget = h
		maps.DeleteFunc(w.taken, func(s hostStep, _ bool) bool { return s.host == h })
	}
	if verb == "promote" { // the label of a worker reverses nothing, and every promoted spare loses it
		delete(w.reversed, hostStep{membership.Confirm, h})
	}
	if kind != membership.Confirm || h.spec.Labels["role"] != "spare" {
		w.taken[hostStep{kind, h}] = true
		if kind == membership.Confirm && w.reversed[hostStep{kind, h}] {
			w.t.Errorf("%q removes a label that an operator has put back", w.open.Text)
		}
	}
	w.elect()
}

// checkMargin checks a change of the voters. The voters in unreachable never answer.
func (w *world) checkMargin(before, after hostSet, wanted int, unreachable hostSet) {
	if !slices.ContainsFunc(w.recent(noticeSeconds), func(m sample) bool {
		without := slices.Clone(m.links)
		for i := range without {
			without[i] &^= unreachable
			if unreachable>>i&1 == 1 {
				without[i] = 0
			}
		}
		return without.survives(after) >= min(m.links.survives(before), wanted)
	}) {
		w.t.Errorf("%q lowers the failures that the swarm survives from %d to %d", w.open.Text, w.links().survives(before), w.links().survives(after))
	}
	// A voter without a log cannot vote, so the quorum depended on the others before its removal too.
	unsteady := w.recentlyAbsent() | unreachable | before&^after&w.set(func(h *fakeHost) bool { return h.logStuck })
	reserve := func(voters hostSet) int { return (voters &^ unsteady).count() - voters.count()/2 - 1 }
	if reserve(after) < min(reserve(before), 0) {
		w.t.Errorf("%q makes the quorum depend on a voter that was recently absent", w.open.Text)
	}
}

// noteWish records whether an operator's latest change reverses a step.
func (w *world) noteWish(kind membership.Kind, h *fakeHost, opposite bool) {
	w.reversed[hostStep{kind, h}] = opposite && w.taken[hostStep{kind, h}]
}

// forgive resets the record of steps when an operator resumes the autopilot or removes its journal.
func (w *world) forgive() {
	clear(w.taken)
	clear(w.reversed)
	clear(w.repeats)
}

func (w *world) hasShape() bool {
	present := w.set(func(h *fakeHost) bool { return h.voter && !h.logStuck && w.linked(h, w.leader) })
	return present == w.voterSet() && present.count() == w.wanted
}

// agree reports whether all managers have an agent, with the same configuration.
func (w *world) agree() bool {
	return w.find(func(h *fakeHost) bool {
		return h.voter && (h.agentDown || h.config.Autopilot != w.leader.config.Autopilot)
	}) == nil
}

// explained reports whether the swarm is healthy, or else every manager that is able to report a
// finding does so.
func (w *world) explained() bool {
	return w.hasShape() && w.agree() || w.find(func(h *fakeHost) bool {
		return h.voter && !h.agentDown && w.linked(h, w.leader) && !slices.ContainsFunc(h.pilot.Status().QuorumFindings(), func(f quorum.Finding) bool {
			return f.Code == quorum.CodeAutopilot && f.Status != quorum.StatusOK && !strings.Contains(f.Text, "concerns services")
		})
	}) == nil
}

func (w *world) describe() (text string) {
	for _, h := range w.hosts {
		text += fmt.Sprintf("%s: listed %v, %s, voter %v, down %v, labels %v\n", h.id, h.listed, h.spec.Role, h.voter, h.down, h.spec.Labels)
		if w.agents[h] != nil && h.pilot.Status() != nil {
			text += fmt.Sprintf("    %s; findings %v\n", h.pilot.Status().Next, h.pilot.Status().Findings)
		}
	}
	return text
}
