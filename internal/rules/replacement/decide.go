package replacement

import (
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// Membership is how a swarm with a leader lists a node.
type Membership string

// The memberships. Only a manager with a leader knows one.
const (
	Member  Membership = "member"
	Stale   Membership = "stale" // it has the role of a manager, but no vote
	Removed Membership = "removed"
)

// Answer is what a manager of the same cluster ID knows about the host that asks, and about itself.
type Answer struct {
	Hostname   string        `json:"hostname"`
	Membership Membership    `json:"membership,omitempty"`
	Timeline   workload.Fork `json:"timeline"`
	Presence   Presence      `json:"presence"`
	// Accepted is as in Evidence.
	Accepted time.Time `json:"accepted,omitzero"`
	// Anchor is the public key of the recovery kit, which a worker learns in this way.
	Anchor       string `json:"anchor,omitempty"`
	IsRecovering bool   `json:"recovering,omitempty"`
	// Replaced is set if the manager was replaced itself.
	Replaced *Recovery `json:"replaced,omitempty"`
}

// Confirms reports whether the manager is part of the real swarm as far as it knows, and counts the host.
func (a Answer) Confirms() bool {
	return a.Membership == Member && a.Replaced == nil && !a.Presence.IsSilent()
}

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
	// Accepted is when an operator has last chosen the host's timeline, or has rolled back a recovery from it.
	Accepted time.Time
	// Overruled is the timeline whose managers the operator has declared to be wrong about this host.
	Overruled string
	// Previous is the last verdict, which lasts while its source does not answer. It may be nil.
	Previous *Verdict
}

// Decide returns nil unless the evidence shows that the host was replaced. It leaves the description of the host to the caller.
func Decide(e Evidence) *Verdict {
	var v *Verdict
	switch leading := e.leadingManager(); {
	case leading != nil && !e.isCountedBy(*leading):
		v = &Verdict{By: leading.Hostname, Timeline: leading.Timeline.ID, IsRemoved: true, Lost: e.Presence.Seen}
		if e.isLater(leading.Timeline) {
			v.Recovered = leading.Timeline.Started
		}
	case leading != nil && e.isLater(leading.Timeline): // the recovery has kept this node
		return nil
	case leading != nil && e.IsWorker && leading.Confirms():
		return nil
	default:
		v = e.findRecovery()
	}
	if v != nil {
		v.IsProvisional = slices.ContainsFunc(e.Managers, func(a Answer) bool { return a.IsRecovering })
	}
	return v
}

func (e Evidence) isLater(t workload.Fork) bool {
	return t.ID != e.Timeline.ID && t.Started.After(e.Timeline.Started)
}

func (e Evidence) isCountedBy(a Answer) bool {
	return a.Membership == Member || (a.Membership == Stale && !e.HasLog)
}

// leadingManager returns a manager with a leader in the newest timeline, and prefers one that counts the host.
func (e Evidence) leadingManager() (best *Answer) {
	for _, a := range slices.Concat(e.Managers, e.previousRemoval()) {
		switch {
		case a.Membership == "", a.Replaced != nil:
		case a.Timeline.Started.Before(e.Timeline.Started):
		case a.Timeline.ID == e.Overruled && !e.isCountedBy(a):
		case best == nil, a.Timeline.Started.After(best.Timeline.Started):
			best = &a
		case a.Timeline.ID == best.Timeline.ID && e.isCountedBy(a) && !best.Confirms():
			best = &a
		}
	}
	return best
}

func (e Evidence) previousRemoval() []Answer {
	v := e.Previous
	switch {
	case v == nil, !v.IsRemoved, v.IsProvisional:
		return nil
	case v.Recovered.IsZero():
		return []Answer{{Hostname: v.By, Membership: Removed, Timeline: e.Timeline}}
	case e.isAcceptedAfter(v.Recovered):
		return nil
	}
	return []Answer{{Hostname: v.By, Membership: Removed, Timeline: v.Recovery().Fork}}
}

// findRecovery looks for the newest recovery that began while the whole swarm was silent.
func (e Evidence) findRecovery() (v *Verdict) {
	for _, r := range e.knownRecoveries() {
		silence, wasSilent := e.Presence.silenceAt(r.Started)
		switch {
		case !wasSilent, !e.isLater(r.Fork):
		case r.IsRehearsal && !silence.IsCutOff: // a swarm that was cut off has run too
		case e.hasPeer(func(a Answer) bool { return a.Presence.wasPresent(r.Started) }):
		case e.isAcceptedAfter(r.Started):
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
