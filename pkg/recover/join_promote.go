package recover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// promote makes a worker a manager and waits until it participates. The worker's own dockerd cannot be
// reached from here. The only check is that the swarm accepts a write with the new voter.
func (j *joiner) promote(ctx context.Context, name string) error {
	if addrs := j.plan().NewAddresses(); len(addrs) > 0 {
		j.o.Progress(fmt.Sprintf("%s has the old manager addresses. Run this on %s now: `swarmdr recover worker --managers %s`", name, name, strings.Join(addrs, ",")))
	}
	survivor := j.o.Gather.Survivor
	return j.catchUp(ctx, name, survivor, func() (Survivor, error) { return survivor, j.awaitPromoted(ctx, name) })
}

// awaitPromoted promotes a worker once it has found the new managers. Before that it knows only the
// old ones. If it dials a dead manager to join raft, its manager exits and comes up locked (Docker
// 20.10.24, autolock). The same happens if its dockerd has run since it joined the swarm: it dials the
// manager through which it joined.
func (j *joiner) awaitPromoted(ctx context.Context, name string) error {
	p := promotion{name: name, found: time.Now()}
	err := j.view.pollNodes(ctx, name+" is Reachable", func(nodes []Node) (bool, error) {
		return j.continuePromotion(ctx, &p, nodes)
	})
	return explainJoin(err, name, Join{Remote: j.plan().Address})
}

// repromoteDelay is the pause after a demotion. A node that is promoted before it notices the demotion
// keeps its raft log, no manager admits it, and it cannot be demoted again (Docker 28.5.2). It asks
// for its new certificate after 10 s, then after 15 s at most (swarmkit ca/renewer.go).
const repromoteDelay = 30 * time.Second

// managerStartTime is how long a manager votes before it is demoted. A node that was demoted in the moment in which
// it joined never reconnected (Docker 20.10.24).
const managerStartTime = 3 * time.Second

// downTimeout is how long a node takes at most to report to a new leader.
const downTimeout = 30 * time.Second

// promotion is the state of one promotion: when the worker was last found, since when its manager is
// unavailable, whether its node is ready meanwhile, and when it was demoted for a retry.
type promotion struct {
	name string
	// knownID is the node that the plan knew under that name, if any.
	knownID               string
	manager               Survivor
	found, since, demoted time.Time
	ready, warned         bool
}

// notFound returns an error only if the worker is missing, or listed twice, for some
// time. Both happen briefly when a worker leaves and joins again.
func (p *promotion) notFound(err error) error {
	if time.Since(p.found) < downTimeout {
		return nil
	}
	return fmt.Errorf("promote %s: %w", p.name, err)
}

func (j *joiner) continuePromotion(ctx context.Context, p *promotion, nodes []Node) (bool, error) {
	if err := j.resolveDuplicates(ctx, nodes); err != nil {
		return false, err
	}
	p.knownID = j.plan().Evidence.worker(p.name).NodeID
	p.manager = j.o.Gather.Survivor
	return j.view.members().continuePromotion(ctx, p, nodes)
}

// continuePromotion reports whether the worker participates as a manager. It promotes the node if that
// is still a worker.
func (m members) continuePromotion(ctx context.Context, p *promotion, nodes []Node) (bool, error) {
	n, err := workerNode(nodes, p.name, p.knownID)
	if err != nil {
		return false, p.notFound(err)
	}
	p.found = time.Now()
	switch {
	case n.Voter && n.Reachable:
		return true, nil
	case !n.Ready || n.Manager:
		return false, m.repairPromotion(ctx, p, nodes)
	}
	p.since = time.Time{}
	if time.Since(p.demoted) < repromoteDelay {
		return false, nil
	}
	return false, p.manager.Promote(ctx, n.ID)
}

// repairPromotion handles a worker that is down, or whose manager is unavailable because the leader
// died during the promotion. Whether dockerd is locked is visible only on its host, so a message
// explains what to check there. If the node is ready as a worker (seen on Docker 28.5.2), it is
// demoted and promoted again.
func (m members) repairPromotion(ctx context.Context, p *promotion, nodes []Node) error {
	s := &Serving{Nodes: nodes}
	all := s.nodesNamed(p.name)
	if len(all) == 0 { // after a leader died, it may be listed under another name
		return nil
	}
	n, ready := find.First(all, func(n Node) bool { return n.Ready })
	if !ready {
		n = all[0]
	}
	if p.since.IsZero() || p.ready != n.Ready {
		p.since = time.Now()
		p.ready = n.Ready
	}
	elapsed := time.Since(p.since)
	removable := s.refuseRemoval(n) == nil
	switch {
	case !n.Ready && elapsed > downTimeout && !p.warned:
		p.warned = true
		m.progress(p.name + " is down. Start dockerd on that host, and run `swarmdr key unlock` if it is locked. If the node stays down, restart dockerd, run `docker swarm leave --force`, and join it as a worker")
	case n.Ready && elapsed > stuckTimeout && removable:
		m.progress(p.name + " was promoted but does not participate in raft. Demoting it and promoting it again")
		return m.demoteAbsent(ctx, p, n)
	}
	return nil
}

// demoteAbsent demotes a node whose manager is unavailable. It fails if raft does not know the manager
// ("can't find manager in raft memberlist"). That can be fixed only on the worker's host.
func (m members) demoteAbsent(ctx context.Context, p *promotion, n Node) error {
	defer func() { p.demoted = time.Now() }()
	if n.Voter {
		return m.removeVote(ctx, n.ID)
	}
	if err := p.manager.Demote(ctx, n.ID); err != nil {
		return fmt.Errorf("%w: %w. %s must leave the swarm and rejoin as a worker", ErrPromotionStuck, err, p.name)
	}
	return nil
}

// workerNode returns the worker's node: the one that the plan knew if it is alive, otherwise the one with
// that name. For some seconds after a leader died, the swarm may list two: it mistook the worker's
// report for another manager's (seen on Docker 28.5.2).
func workerNode(nodes []Node, name, knownID string) (Node, error) {
	if n, ok := nodeByID(nodes, knownID); ok && n.alive() {
		return n, nil
	}
	return liveNode(nodes, name)
}

// liveNode returns the running node with that name or ID, zero if there is none. A reinstalled host
// leaves its old node object behind.
func liveNode(nodes []Node, name string) (Node, error) {
	all := (&Serving{Nodes: nodes}).nodesNamed(name)
	if len(all) == 0 {
		return Node{}, fmt.Errorf("no such node in the swarm")
	}
	all = slices.DeleteFunc(all, func(n Node) bool { return !n.alive() })
	switch len(all) {
	case 0:
		return Node{}, nil
	case 1:
		return all[0], nil
	}
	return Node{}, fmt.Errorf("%d running nodes have that name. Use a node ID, such as %s", len(all), all[0].ID)
}

func (p *Plan) promoted() []string {
	var names []string
	for _, s := range p.Steps {
		if s.Kind == StepPromote {
			names = append(names, s.Target)
		}
	}
	return names
}

// demoteAgain waits until a node reconnects as a manager, according to its certificate, and
// then demotes it. A node that does not reconnect stays a manager. As a worker it would
// endanger the quorum when it returns.
func (j *joiner) demoteAgain(ctx context.Context, id string) error {
	e := &j.plan().Evidence
	name := e.demoted(id)
	if !e.awaitsDemoted(id) {
		_, nodes, err := j.view.listNodes(ctx)
		n, _ := nodeByID(nodes, id)
		if n.Manager && !n.Voter && !e.Replaces(id) {
			j.o.Progress(fmt.Sprintf("the swarm still lists the old node of %s. Remove it with `docker node rm --force %s`", name, id))
		}
		if err != nil || !n.Voter {
			return err
		}
	}
	if err := j.markAwaited(ctx, id); err != nil {
		return err
	}
	began := time.Now()
	warned := false
	isManager := false
	help := j.demotedHelper(id)
	var voting stopwatch
	err := j.view.pollNodes(ctx, name+" reconnects", func(nodes []Node) (bool, error) {
		n, _ := nodeByID(nodes, id)
		isManager = n.Manager
		isVoting := n.Voter && n.Reachable
		if !isManager || voting.exceeds(isVoting, managerStartTime) {
			return true, nil
		}
		if isVoting {
			return false, nil
		}
		if time.Since(began) > downTimeout && !warned {
			warned = true
			j.o.Progress(name + " is down. " + unlockAdvice)
		}
		return false, help(ctx)
	})
	if errors.Is(err, ErrTimeout) && !errors.Is(err, errLeaderless) {
		j.o.Progress(fmt.Sprintf("%s has not reconnected and is still a manager. When it reconnects, run `docker node demote %s`. If the host is lost, run `docker node rm --force %s`", name, id, id))
		return nil
	}
	if err == nil && isManager { // the operator may have removed it
		err = j.o.Gather.Survivor.Demote(ctx, id)
	}
	if err != nil {
		return err
	}
	err = j.view.pollNodes(ctx, name+" is a worker", func(nodes []Node) (bool, error) {
		n, ok := nodeByID(nodes, id)
		return !ok || (!n.Voter && !n.Manager), nil
	})
	if err != nil {
		return err
	}
	return j.unmarkAwaited(ctx, id)
}
