package recover

import (
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// absentees are the names of the unreachable voters that still have their logs, and are not fenced.
type absentees struct {
	// revivable come back if they are started or unlocked, and cutOff if the network is repaired.
	revivable, cutOff []string
	// moved have other addresses than in the log, and the options give them none.
	moved []string
}

func (e *Evidence) absentees(o PlanOptions) (a absentees) {
	mayReturn := func(p Peer) bool {
		return !p.Alive && !e.hasExpired(p.NodeID) && !slices.ContainsFunc(o.Fenced, p.hasName)
	}
	for _, m := range e.Managers {
		peer, isVoter := e.peerOf(m)
		switch {
		case !isVoter || !mayReturn(peer) || !m.keepsLog() || e.isCutOff(m):
		case e.HasMoved(m) && o.Addresses[m.Name] != "":
		case e.HasMoved(m):
			a.moved = append(a.moved, m.Name)
		case m.Status.State == StateActive, m.Status.State == StatePending:
			a.cutOff = append(a.cutOff, m.Name)
		default:
			a.revivable = append(a.revivable, m.Name)
		}
	}
	for _, p := range e.Peers {
		if p.revivable() && mayReturn(p) && !e.isNamed(p.NodeID) {
			a.revivable = append(a.revivable, p.Hostname)
		}
	}
	return a
}

func (e *Evidence) peerOf(m Manager) (Peer, bool) {
	return find.First(e.Peers, func(p Peer) bool { return p.NodeID == m.NodeID })
}

// refuseReturn refuses if the absentees can complete a majority without a recovery. votesHere means that this
// host has its log and its address.
func (e *Evidence) refuseReturn(a absentees, votesHere bool) error {
	votes := len(e.alive()) - 1 + boolToInt(votesHere) + len(a.revivable)
	switch {
	case len(a.revivable) > 0 && votes >= e.majority():
		return fmt.Errorf("%w: %s", ErrRevivable, words.List(a.revivable))
	case len(a.cutOff) > 0 && votes+len(a.cutOff) >= e.majority():
		return &multiError{withVerb(a.cutOff, "is", "are") + " running and unlocked, but unreachable on the managers' port", []error{ErrNoLeader}}
	}
	return nil
}

// refuseKeptLogs refuses a snapshot while the logs of named managers can form a majority, or were not compared with it.
func (e *Evidence) refuseKeptLogs(o PlanOptions) error {
	var kept, unknown []string
	for _, m := range e.Managers {
		isAmong := func(names []string) bool { return slices.Contains(names, m.Name) || slices.Contains(names, m.NodeID) }
		if !m.keepsLog() || e.isCutOff(m) || isAmong(o.Fenced) {
			continue
		}
		kept = append(kept, m.Name)
		peer, _ := e.peerOf(m)
		if _, isKnown := e.logOf(peer); !isKnown && m.logOf == "" && !isAmong(o.Behind) {
			unknown = append(unknown, m.Name)
		}
	}
	if len(kept) == 0 {
		return nil
	}
	s := e.Snapshot
	votesHere := s.Here && s.Local != nil && s.Local.NodeID == e.Contents.NodeID
	if err := e.refuseReturn(e.absentees(o), votesHere); err != nil || len(unknown) == 0 {
		return err
	}
	return fmt.Errorf("%w: %s", ErrLogPositionUnknown, words.List(unknown))
}
