package replacement

import (
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// Recovery is a timeline that a recovery has begun.
type Recovery struct {
	workload.Fork
	Hostname string `json:"hostname"`
	// IsRehearsal means that the store shows that the host's own swarm ran at the start.
	IsRehearsal bool `json:"-"`
}

// Evidence is what a host knows. Whatever does not answer is left out.
type Evidence struct {
	IsWorker bool
	// HasLog is false for a manager that has yet to join.
	HasLog   bool
	Timeline workload.Fork
	Presence Presence
	// Managers include the host itself if it has a leader.
	Managers []Answer
	// Recoveries are those in the stores that a signer of the kit has signed.
	Recoveries []Recovery
	// Accepted is when an operator has last chosen the host's timeline, or has undone a recovery or a move.
	Accepted time.Time
	// Refuted is the last result of Refute.
	Refuted []string
	// Overruled is the timeline whose managers the operator has declared to be wrong about this host.
	Overruled string
	// Previous is the last verdict, which lasts until there is proof against it. It may be nil.
	Previous *Verdict
}

// Decide returns nil unless the evidence shows that the host was replaced or removed. It leaves the description of the
// host to the caller.
func Decide(e Evidence) *Verdict {
	var v *Verdict
	switch leading := e.leadingManager(); {
	case leading != nil && e.isDeniedBy(*leading):
		v = &Verdict{By: leading.Hostname, Timeline: leading.Timeline.ID, IsRemoved: true, Lost: e.Presence.Seen, Removal: leading.Removal}
		if e.isLater(leading.Timeline) {
			v.Recovered = leading.Timeline.Started
		}
	case leading != nil && e.isKeptBy(*leading):
		return nil
	default:
		v = e.findRecovery()
	}
	if v != nil && !e.Previous.isFinal() {
		v.IsProvisional = slices.ContainsFunc(e.Managers, func(a Answer) bool { return a.IsRecovering })
	}
	return v
}

// DemotedBy names a manager of the host's own swarm that has taken the host's vote, and still lists its node. It returns ""
// if there is none. dockerd takes its new role by itself once it is unlocked.
func DemotedBy(e Evidence) string {
	a := e.leadingManager()
	if a == nil || a.Listing == nil || a.listsVoter() || a.IsRecovering || e.IsWorker || !e.HasLog || Decide(e) != nil {
		return ""
	}
	return a.Hostname
}

// maxRefuted is far more than the recoveries within SuspectPeriod.
const maxRefuted = 64

// Refute returns the IDs of the recoveries that are known not to have replaced the host's swarm. The host must remember them,
// because the manager that proves it may not answer later.
func Refute(e Evidence) []string {
	all := slices.Clone(e.Refuted)
	for _, r := range e.knownRecoveries() {
		if e.isLater(r.Fork) && e.isRefuted(r) && !slices.Contains(all, r.ID) {
			all = append(all, r.ID)
		}
	}
	return all[max(len(all)-maxRefuted, 0):]
}

func (e Evidence) isLater(t workload.Fork) bool {
	return t.ID != e.Timeline.ID && t.Started.After(e.Timeline.Started)
}

// isDeniedBy reports whether a manager's swarm continues without this host. In a later timeline, a successor may have the
// host's node ID. A manager that has really joined that timeline has it in its own log.
func (e Evidence) isDeniedBy(a Answer) bool {
	switch {
	case !a.listsNode():
		return true
	case !e.isLater(a.Timeline), a.awaitsHost():
		return false
	case e.IsWorker:
		return a.listsVoter()
	}
	return e.HasLog || (a.Membership == Member && e.Previous.isFinal())
}

// isKeptBy reports whether a manager that does not deny the host outweighs the stores.
func (e Evidence) isKeptBy(a Answer) bool {
	switch {
	case e.Previous != nil && a.mayHaveMissed(*e.Previous.Recovery()):
		return false
	case e.isLater(a.Timeline):
		return e.IsWorker || a.Membership == Stale || a.awaitsHost()
	}
	return e.IsWorker && a.Confirms()
}

// leadingManager returns a manager with a leader in the newest timeline, and prefers one that counts the host.
func (e Evidence) leadingManager() (best *Answer) {
	previous := e.previousRemoval()
	for _, a := range slices.Concat(e.Managers, previous) {
		switch {
		case a.Membership == "", a.Replaced != nil:
		case a.Timeline.Started.Before(e.Timeline.Started):
		case a.Timeline.ID == e.Overruled && e.isDeniedBy(a):
		case len(previous) > 0 && !e.isLater(a.Timeline) && a.listsNode() && a.Hostname != e.Previous.By: // it may be as old as this host
		case best == nil, a.Timeline.Started.After(best.Timeline.Started):
			best = &a
		case a.Timeline.ID == best.Timeline.ID && !e.isDeniedBy(a) && !best.Confirms():
			best = &a
		}
	}
	return best
}

func (e Evidence) previousRemoval() []Answer {
	v := e.Previous
	switch {
	case !v.isFinal(), !v.IsRemoved:
		return nil
	case v.Recovered.IsZero():
		return []Answer{{Hostname: v.By, Membership: Removed, Timeline: e.Timeline, Removal: v.Removal}}
	case e.isAcceptedAfter(v.Recovered):
		return nil
	}
	return []Answer{{Hostname: v.By, Membership: Removed, Timeline: v.Recovery().Fork, Removal: v.Removal}}
}

// findRecovery looks for the newest recovery that began while the whole swarm was silent.
func (e Evidence) findRecovery() (v *Verdict) {
	for _, r := range e.knownRecoveries() {
		silence, wasSilent := e.Presence.silenceAt(r.Started)
		switch {
		case !wasSilent, !e.isLater(r.Fork):
		case r.IsRehearsal && !silence.IsCutOff: // a swarm that was cut off has run too
		case e.isRefuted(r):
		case v == nil, r.Started.After(v.Recovered):
			v = &Verdict{By: r.Hostname, Timeline: r.ID, Recovered: r.Started, Lost: silence.From}
		}
	}
	return v
}

// knownRecoveries adds those that this host has seen before, and those that the managers have seen.
func (e Evidence) knownRecoveries() []Recovery {
	all := slices.Clone(e.Recoveries)
	add := func(r *Recovery) {
		if r != nil && !slices.ContainsFunc(all, func(known Recovery) bool { return known.ID == r.ID }) {
			all = append(all, *r)
		}
	}
	add(e.Previous.Recovery())
	for _, a := range e.Managers {
		add(a.Replaced)
	}
	return all
}

func (e Evidence) isRefuted(r Recovery) bool {
	refutes := func(a Answer) bool { return a.Presence.wasPresent(r.Started) || slices.Contains(a.Refuted, r.ID) }
	return slices.Contains(e.Refuted, r.ID) || e.hasPeer(refutes) || e.isAcceptedAfter(r.Started)
}

func (e Evidence) isAcceptedAfter(at time.Time) bool {
	return e.Accepted.After(at) || e.hasPeer(func(a Answer) bool { return a.Accepted.After(at) })
}

// hasPeer considers the managers of the host's own timeline.
func (e Evidence) hasPeer(fits func(Answer) bool) bool {
	return slices.ContainsFunc(e.Managers, func(a Answer) bool { return a.Timeline.ID == e.Timeline.ID && fits(a) })
}

// Recovery returns the swarm that has continued without the host, or nil for a nil verdict.
func (v *Verdict) Recovery() *Recovery {
	if v == nil {
		return nil
	}
	return &Recovery{Fork: workload.Fork{ID: v.Timeline, Started: v.Recovered}, Hostname: v.By}
}
