package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// members changes the nodes of a swarm that has a leader. It knows no plan and no journal, so that a run and
// Membership share it. Each method can be repeated.
type members struct {
	// list waits for a manager with a leader, and returns the swarm as that manager lists it.
	list func(context.Context) (Survivor, *Serving, error)
	// wait bounds how long the swarm may take to add or remove a vote, or a node.
	wait     time.Duration
	progress func(text string)
	// mayRewrite reports whether a hand-over may change a service. If it is nil, the services are not read.
	mayRewrite func(workload.Service) bool
	// emptyHosts are the URLs of new workers that were in no swarm before they were joined.
	emptyHosts []string
	// demoted are workers that the recovery lists as managers until they reconnect.
	demoted []Worker
}

// demoteLost removes the vote of a manager once the leader has noticed that it is down. It refuses a
// manager that stays reachable.
func (m members) demoteLost(ctx context.Context, id string) error {
	var s *Serving
	err := poll(ctx, goneTimeout, "node "+id+" is unreachable", func() (_ bool, err error) {
		if _, s, err = m.list(ctx); err != nil {
			return false, err
		}
		n, ok := s.node(id)
		return !ok || !n.Reachable, nil
	})
	if errors.Is(err, ErrTimeout) && s != nil {
		return fmt.Errorf("%s is reachable: %w", describeNode(s, id), ErrEvidenceChanged)
	}
	if err != nil {
		return err
	}
	if n, _ := s.node(id); n.Voter && s.refuseRemoval(n) == nil {
		m.progress(fmt.Sprintf("%s; without %s %s", s.tally(), cmp.Or(n.Hostname, n.ID), s.tally().without(n)))
	}
	return m.removeVote(ctx, id)
}

// removeVote demotes a node if the others have a majority without it, and waits until it is not a
// voter.
func (m members) removeVote(ctx context.Context, id string) error {
	manager, s, err := m.list(ctx)
	if err != nil {
		return err
	}
	n, _ := s.node(id)
	if !n.Voter {
		return nil
	}
	if err := s.refuseRemoval(n); err != nil {
		return err
	}
	if err := manager.Demote(ctx, id); err != nil {
		return err
	}
	return poll(ctx, m.wait, cmp.Or(n.Hostname, n.ID)+" is no longer a voter", func() (bool, error) {
		_, s, err := m.list(ctx) // removing a voter may briefly leave the swarm without a leader
		if err != nil {
			return false, err
		}
		now, _ := s.node(id)
		return !now.Voter, nil
	})
}

// evict removes a node and its vote, whether or not the node is running.
func (m members) evict(ctx context.Context, id string) error {
	if err := m.removeVote(ctx, id); err != nil {
		return err
	}
	manager, _, err := m.list(ctx)
	if err != nil {
		return err
	}
	return manager.RemoveNode(ctx, id)
}

// removeGone removes the node object of a node without a vote, once the managers know
// that it is down.
func (m members) removeGone(ctx context.Context, id string) error {
	var manager Survivor
	var s *Serving
	var node Node
	err := poll(ctx, goneTimeout, "node "+id+" is down", func() (_ bool, err error) {
		if manager, s, err = m.list(ctx); err != nil {
			return false, err
		}
		node, _ = s.node(id)
		return node.ID == "" || node.Voter || node.Down, nil
	})
	switch {
	case err != nil && manager != nil && errors.Is(err, ErrTimeout):
		return fmt.Errorf("%s is not down: %w", describeNode(s, id), ErrEvidenceChanged)
	case err != nil:
		return err
	case node.Voter:
		return fmt.Errorf("%s is a voter: %w", describeNode(s, id), ErrEvidenceChanged)
	case node.ID == "":
		return nil
	}
	if to := rejoinedAs(s.Nodes, node); to.ID != "" {
		node.Availability = "" // the operator has joined that host, and may have chosen another
		if err := m.handOver(ctx, node, to.ID); err != nil {
			return err
		}
	}
	return manager.RemoveNode(ctx, id)
}

// describeNode gives the ID too, because an old node and its replacement often have the same host name.
func describeNode(s *Serving, id string) string {
	if n, _ := s.node(id); n.Hostname != "" {
		return fmt.Sprintf("%s (node %s)", n.Hostname, id)
	}
	return "node " + id
}

// goneTimeout bounds how long the managers may take to notice that a node is gone. The heartbeat of a
// worker expires after 15 s (swarmkit dispatcher.go: 5 s, three times), or later after an election.
const goneTimeout = time.Minute
