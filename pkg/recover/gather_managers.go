package recover

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"

	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/hostport"
)

// addressLister is a Daemon that can list the addresses of its host. It returns none if they are not known.
type addressLister interface {
	HostAddrs(ctx context.Context) []netip.Addr
}

// nodeProver is an Agents that reaches the agents of workers too.
type nodeProver interface {
	// FindRunning returns the nodes whose agents prove their identities, by node ID.
	FindRunning(ctx context.Context, nodes []Peer) map[string]reach.Sighting
}

// queryManagers asks all dockerd processes at once, because a host that is gone takes long to fail.
func (e *Evidence) queryManagers(ctx context.Context, daemons []NamedDaemon) {
	managers := make([]Manager, len(daemons))
	positions := make([]*Position, len(daemons))
	var wg sync.WaitGroup
	for i, d := range daemons {
		wg.Go(func() { managers[i], positions[i] = e.queryManager(ctx, d) })
	}
	wg.Wait()
	e.Managers = append(e.Managers, managers...)
	for _, p := range positions {
		if p != nil {
			e.Others = append(e.Others, *p)
		}
	}
}

func (e *Evidence) queryManager(ctx context.Context, d NamedDaemon) (Manager, *Position) {
	m := Manager{Name: d.Name, Host: d.Host}
	for _, p := range e.Peers {
		if p.hasName(d.Name) && !p.Replaced() {
			m.NodeID = p.NodeID
			m.Hostname = p.Hostname
			m.Addr = p.Addr
			m.Zone = p.Zone
		}
	}
	var err error
	if m.Status, err = d.Daemon.Status(ctx); err != nil {
		m.Error, m.Stopped, m.hangs = err.Error(), errors.Is(err, ErrStopped), errors.Is(err, ErrTimeout)
		m.HostKeyChanged = errors.Is(err, ErrHostKeyChanged)
	}
	m.Leads = m.Error == "" && m.Status.Control && hasLeader(ctx, d.Daemon)
	if lister, ok := d.Daemon.(addressLister); ok && m.isEmpty() {
		m.Addrs = lister.HostAddrs(ctx)
	}
	return m, m.queryPosition(ctx, d)
}

// hasLeader reports whether dockerd has a leader. If dockerd lists no majority as reachable, it may
// have lost its quorum just now and gets the time to notice.
func hasLeader(ctx context.Context, d Daemon) (leads bool) {
	err := poll(ctx, stepDownTimeout, "the leader steps down", func() (bool, error) {
		nodes, err := d.Nodes(ctx)
		leads = err == nil && slices.ContainsFunc(nodes, func(n Node) bool { return n.Leader })
		return !leads || tallyOf(nodes).hasQuorum(), nil
	})
	return leads && (err == nil || errors.Is(err, ErrTimeout))
}

// queryPosition asks the host itself for its log, if it can be asked. A failure is
// recorded only for a manager that has a log.
func (m *Manager) queryPosition(ctx context.Context, d NamedDaemon) *Position {
	if d.Position == nil || (m.Error == "" && m.Status.State == StateInactive) {
		return nil
	}
	p, err := d.Position(ctx)
	if m.hasNoLog = errors.Is(err, raftlog.ErrWorkerDir); m.hasNoLog {
		return nil
	}
	if err != nil {
		m.LogError = err.Error()
		return nil
	}
	m.Stopped = m.Stopped || p.Stopped
	m.Addrs = p.Addrs
	m.logOf = p.NodeID
	return p
}

func (e *Evidence) queryOthers(ctx context.Context, o GatherOptions) {
	var peers []Peer
	for _, p := range e.Elsewhere() {
		peers = append(peers, *p)
	}
	var answers []AgentAnswer
	var asking sync.WaitGroup
	if o.Agents != nil {
		asking.Go(func() { answers = o.Agents.Ask(ctx, peers) })
	}
	if prover, canProve := o.Agents.(nodeProver); canProve {
		nodes := slices.Clone(peers)
		for _, n := range e.nonVoters {
			nodes = append(nodes, n.Peer)
		}
		asking.Go(func() { e.seen = prover.FindRunning(ctx, nodes) })
	}
	e.queryManagers(ctx, o.Managers)
	asking.Wait()
	e.addAgentAnswers(answers)
	e.ignorePortsWithoutLog()
}

// ignorePortsWithoutLog counts a node without a log as unreachable, even if it has answered on its port. A node that is stuck
// in its demotion listens there during each attempt to join, so the plan would depend on the time of the probe.
func (e *Evidence) ignorePortsWithoutLog() {
	answering := slices.DeleteFunc(e.Elsewhere(), func(p *Peer) bool { return !p.Alive })
	if len(answering) >= e.majority() {
		return // managers keep running for a while after their logs were deleted
	}
	for _, p := range answering {
		if p.AnswersAs == "" && e.lacksLog(*p) {
			p.Alive = false
			p.Answer = nil
		}
	}
}

// lacksLog reports whether the peer's agent, or the named host at its address, has found no log. Between its
// attempts to join, dockerd reports its address, but no node ID.
func (e *Evidence) lacksLog(p Peer) bool {
	m, _ := find.First(e.Managers, func(m Manager) bool { return m.NodeID == p.NodeID })
	if m.Status.Control {
		return false
	}
	addr, _ := hostport.Split(p.Addr)
	return p.hasNoLog || (m.hasNoLog && m.Status.Addr == addr)
}

// addAgentAnswers records what the agents of the other managers reported. An unreachable
// agent is no evidence about its manager.
func (e *Evidence) addAgentAnswers(answers []AgentAnswer) {
	peers := e.Elsewhere()
	for i, a := range answers {
		p := peers[i]
		switch {
		case a.Err != nil:
			p.AgentError = a.Err.Error()
			p.agentRuns = a.Runs
			p.hasNoLog = errors.Is(a.Err, raftlog.ErrWorkerDir)
			continue
		case a.Position.NodeID != p.NodeID:
			p.AgentError = fmt.Sprintf("the agent belongs to node %s", a.Position.NodeID)
			continue
		}
		p.Agent = &a.Position
		e.addPosition(a.Position)
	}
}

// addPosition keeps the furthest position of each manager.
func (e *Evidence) addPosition(p Position) {
	i := slices.IndexFunc(e.Others, func(o Position) bool { return o.NodeID == p.NodeID })
	switch {
	case i < 0:
		e.Others = append(e.Others, p)
	case p.Term > e.Others[i].Term || (p.Term == e.Others[i].Term && p.Index > e.Others[i].Index):
		e.Others[i] = p
	}
}
