package recover

import (
	"context"
	"fmt"
	"time"
)

// Membership runs single steps of a recovery on a swarm with a quorum, for a caller that decides by
// itself, holds the lease and keeps its own journal.
//
// Each method takes a node ID, checks the quorum again, and can be repeated. Errors are
// ErrCostsQuorum, ErrEvidenceChanged, ErrTimeout, and those of the manager.
type Membership struct {
	// Manager is a node that stays a manager.
	Manager Survivor
	// Wait bounds how long the swarm may take to add or remove a vote.
	Wait time.Duration
}

func (m Membership) members() members {
	return members{list: m.list, wait: m.Wait, progress: func(string) {}}
}

func (m Membership) list(ctx context.Context) (_ Survivor, s *Serving, err error) {
	err = poll(ctx, leaderTimeout, "a manager reports a leader", func() (bool, error) {
		s = readStableServing(ctx, NamedDaemon{Daemon: m.Manager}, "")
		return s != nil, nil
	})
	if err != nil {
		return nil, nil, err
	}
	return m.Manager, s, nil
}

// DemoteLost removes the vote of an unreachable manager, as StepDemote does. It refuses a reachable
// manager.
func (m Membership) DemoteLost(ctx context.Context, id string) error {
	_, s, err := m.list(ctx)
	if err != nil {
		return err
	}
	if n, _ := s.node(id); n.Reachable {
		return fmt.Errorf("%s has come back: %w", n.Hostname, ErrEvidenceChanged)
	}
	return m.members().demoteLost(ctx, id)
}

// RemoveLost removes a node that is down and has no vote, as StepRemoveNode does.
func (m Membership) RemoveLost(ctx context.Context, id string) error {
	return m.members().removeGone(ctx, id)
}

// Demote removes the vote of a manager, alive or not.
func (m Membership) Demote(ctx context.Context, id string) error {
	return m.members().removeVote(ctx, id)
}

// Evict removes a node and its vote, whether or not the node is running.
func (m Membership) Evict(ctx context.Context, id string) error { return m.members().evict(ctx, id) }

// Promote makes a worker a manager and waits until it is reachable, as StepPromote does. It
// refuses if the quorum would depend on the new manager.
func (m Membership) Promote(ctx context.Context, id string) error {
	_, s, err := m.list(ctx)
	if err != nil {
		return err
	}
	after := s.tally()
	after.voters++
	if n, _ := s.node(id); !n.Voter && !after.hasQuorum() {
		return fmt.Errorf("promote %s: %w if the new manager fails to start (%s)", n.Hostname, ErrCostsQuorum, after)
	}
	p := promotion{name: id, found: time.Now(), manager: m.Manager}
	return poll(ctx, m.Wait, describeNode(s, id)+" is Reachable", func() (bool, error) {
		nodes, err := m.Manager.Nodes(ctx)
		if err != nil || len(nodes) == 0 {
			return false, nil //nolint:nilerr // an election may be under way
		}
		return m.members().continuePromotion(ctx, &p, nodes)
	})
}
