package replacement

import (
	"cmp"
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// ClockMargin allows for the clocks of two managers. The agent's interval needs no margin, because it only makes an
// isolation begin later.
const ClockMargin = 15 * time.Second

// Isolation is the part of a silence in which a running host reaches too few managers for a quorum. A silence begins when
// the host was last seen, so it can include a time in which the host was off.
type Isolation struct {
	// Since is when the agent has noticed it. It is zero for a host that is not isolated.
	Since time.Time `json:"since"`
}

// Reach counts all voters, and the other voters that a manager is known to reach or not to reach.
type Reach struct{ Voters, Reachable, Unreachable int }

// IsIsolated reports whether there would be no quorum on this side even if the host's own dockerd worked.
func (r Reach) IsIsolated() bool { return r.Unreachable > 0 && 2*r.Unreachable >= r.Voters }

// Observed returns the isolation after a check. An inconclusive check, as after a restart, changes nothing.
func (i Isolation) Observed(r Reach, at time.Time) Isolation {
	switch {
	case r.IsIsolated() && i.Since.IsZero():
		return Isolation{Since: at}
	case r.Voters > 0 && 2*(r.Reachable+1) > r.Voters:
		return Isolation{}
	}
	return i
}

// Position is an entry in the log of a manager.
type Position struct {
	NodeID   string `json:"node_id"`
	Timeline string `json:"timeline"`
	Term     uint64 `json:"term"`
	Index    uint64 `json:"index"`
}

// isBeyond compares the terms first, because a leader that is cut off adds entries that are never committed.
func (p Position) isBeyond(own Position) bool {
	return p.Timeline == own.Timeline && cmp.Or(cmp.Compare(p.Term, own.Term), cmp.Compare(p.Index, own.Index)) > 0
}

// Commit is a committed entry in a store. Written is when the swarm wrote it, which may be long before it was stored.
type Commit struct {
	Position
	Written time.Time `json:"written"`
}

// Partition is the evidence that the other managers had a quorum after a running host had lost them.
type Partition struct {
	Isolation
	Newest Commit `json:"newest"`
}

// FindPartition returns nil unless a commit is such evidence. own is the end of the host's log.
func (i Isolation) FindPartition(own Position, commits []Commit) (p *Partition) {
	for _, c := range commits {
		switch {
		case i.Since.IsZero(), c.Written.Sub(i.Since) <= ClockMargin:
		case c.NodeID == own.NodeID, !c.isBeyond(own):
		case p == nil, c.Written.After(p.Newest.Written):
			p = &Partition{i, c}
		}
	}
	return p
}

// Describe returns the evidence as a sentence without a full stop.
func (p *Partition) Describe(hostname string) string {
	return fmt.Sprintf("%s has been cut off since %s, and the store shows that the other managers still had a quorum at %s",
		hostname, units.Time(p.Since), units.Time(p.Newest.Written))
}
