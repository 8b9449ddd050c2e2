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

// run returns a recovery of a swarm with a quorum with an empty plan and a journal that is never
// saved, so that Membership shares the quorum checks of the steps.
func (m Membership) run() *run {
	return &run{
		o:       RunOptions{Gather: GatherOptions{Survivor: m.Manager}, Wait: m.Wait, Progress: func(string) {}},
		journal: &Journal{Plan: Plan{Situation: StaleNodes, Evidence: Evidence{Serving: &Serving{}}}},
	}
}

// DemoteLost removes the vote of an unreachable manager, as StepDemote does. It refuses a reachable
// manager.
func (m Membership) DemoteLost(ctx context.Context, id string) error {
	r := m.run()
	_, s, err := r.servingManager(ctx)
	if err != nil {
		return err
	}
	if n, _ := s.node(id); n.Reachable {
		return fmt.Errorf("%s has come back: %w", n.Hostname, ErrEvidenceChanged)
	}
	return r.demote(ctx, id)
}

// RemoveLost removes a node that is down and has no vote, as StepRemoveNode does.
func (m Membership) RemoveLost(ctx context.Context, id string) error {
	return m.run().removeGone(ctx, id)
}

// Demote removes the vote of a manager, alive or not.
func (m Membership) Demote(ctx context.Context, id string) error { return m.run().removeVote(ctx, id) }

// Evict removes a node and its vote, whether or not the node is running.
func (m Membership) Evict(ctx context.Context, id string) error {
	return m.run().removeAll(ctx, []string{id})
}

// Promote makes a worker a manager and waits until it is reachable, as StepPromote does. It
// refuses if the quorum would depend on the new manager.
func (m Membership) Promote(ctx context.Context, id string) error {
	r := m.run()
	_, s, err := r.servingManager(ctx)
	if err != nil {
		return err
	}
	after := s.tally()
	after.voters++
	if n, _ := s.node(id); !n.Voter && !after.hasQuorum() {
		return fmt.Errorf("promote %s: %w if the new manager fails to start (%s)", n.Hostname, ErrCostsQuorum, after)
	}
	return r.awaitPromoted(ctx, id)
}
