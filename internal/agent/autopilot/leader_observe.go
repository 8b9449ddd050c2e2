package autopilot

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

const (
	// The leader checks the port of a spare again after portCheckAge. Before a step, and
	// while the port is closed, it does so after freshPortCheckAge.
	portCheckAge      = 5 * time.Minute
	freshPortCheckAge = 15 * time.Second
	// agentTimeout bounds one request to an agent.
	agentTimeout = 8 * time.Second
)

// observe queries the swarm, and then all relevant hosts concurrently.
func (p *Pilot) observe(ctx context.Context, policy membership.Policy, portAge time.Duration) (membership.View, error) {
	v, key, err := p.readSwarm(ctx)
	if err != nil || len(v.Nodes) == 0 {
		p.absence.assess(&membership.View{})
		return v, err
	}
	p.absence.setVoters(v.Self, v.Voters())
	leads := v.Leads()
	var wg sync.WaitGroup
	for i := range v.Nodes {
		n := &v.Nodes[i]
		switch {
		case n.Manager:
			wg.Go(func() { p.queryAgent(ctx, n, n.ID == v.Self, key) })
		case policy.HasSpareLabel(*n) && !n.Down:
			wg.Go(func() {
				p.queryAgent(ctx, n, false, key)
				if leads && needsPortCheck(n, v.Self, portAge) {
					p.checkPort(ctx, n, key)
				}
			})
		}
	}
	if v.Journal.HasRecentStep(time.Now()) {
		wg.Go(func() { v.OutsideGossip = p.outsideGossip(ctx, v.Self) })
	}
	v.Returned = p.findReturned(ctx, v.Journal.Replaced)
	wg.Wait()
	p.absence.assess(&v)
	p.addDurations(&v)
	return v, nil
}

func (p *Pilot) outsideGossip(ctx context.Context, self string) (names []string) {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	outside, _ := p.o.Engine.OutsideGossip(ctx, self) // the next round reads it again
	for _, n := range outside {
		if n.Expected {
			names = append(names, n.Hostname)
		}
	}
	return names
}

func (p *Pilot) readSwarm(ctx context.Context) (v membership.View, key unlock.Key, err error) {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	if v.Self, err = p.o.Network.NodeID(); err != nil {
		return v, key, err
	}
	if v.Journal, err = ReadJournal(ctx, p.o.Engine); err != nil {
		return v, key, err
	}
	holder, err := lease.Current(ctx, p.o.Engine)
	if err != nil {
		return v, key, err
	}
	// This only estimates whether the lease has expired. Acquire does the exact check.
	if !holder.Free() && holder.Purpose != leasePurpose && time.Since(holder.Renewed) < holder.TTL {
		v.Lease = holder.String()
	}
	cluster, err := p.o.Engine.Cluster(ctx)
	if err != nil {
		return v, key, err
	}
	v.RotatingCA, v.Autolock = cluster.Rotating, cluster.Autolock
	v.LogBytes, v.SnapshotBytes = p.o.Sizes()
	if key, err = p.o.Manager.UnlockKey(ctx); err != nil {
		return v, key, err
	}
	nodes, err := p.o.Manager.Nodes(ctx)
	for _, n := range nodes {
		v.Nodes = append(v.Nodes, nodeOf(n))
	}
	if err == nil {
		p.restoreJournal(ctx, &v, cluster)
	}
	return v, key, err
}

func nodeOf(n recovery.Node) membership.Node {
	ip := n.Host
	if parsed := net.ParseIP(ip); parsed == nil || parsed.IsUnspecified() || parsed.IsLoopback() { // a leader lists itself with such an address
		ip, _, _ = net.SplitHostPort(n.Addr)
	}
	return membership.Node{
		Host: membership.Host{ID: n.ID, Hostname: n.Hostname, IP: ip, Availability: n.Availability, Labels: n.Labels},
		Addr: n.Addr, Engine: n.Engine, Manager: n.Manager, Voter: n.Voter, Leader: n.Leader, Reachable: n.Reachable, Ready: n.Ready, Down: n.Down,
	}
}

func (p *Pilot) addDurations(v *membership.View) {
	var voters, conditions []string
	promoting := ""
	for _, n := range v.Nodes {
		if n.Voter {
			voters = append(voters, n.ID)
		}
		if n.Voter && n.Availability == "drain" {
			conditions = append(conditions, "drained "+n.ID)
		}
		if n.Manager && !n.Voter {
			conditions = append(conditions, "joining "+n.ID)
		}
		if n.Manager && n.Agent == nil && n.UnreachableFor == 0 {
			conditions = append(conditions, "no agent "+n.ID)
		}
		if open := v.Journal.Promotion; open != nil && open.ID == n.ID && n.Manager {
			promoting = "promoting " + n.ID
			conditions = append(conditions, promoting)
		}
	}
	slices.Sort(voters)
	steady := "voters " + strings.Join(voters, " ")
	p.timers = p.timers.keep(time.Now(), append(conditions, steady))
	v.Steady, v.Promoting = p.timers.elapsed(steady), p.timers.elapsed(promoting)
	for i := range v.Nodes {
		n := &v.Nodes[i]
		n.Drained, n.Joining, n.NoAgent = p.timers.elapsed("drained "+n.ID), p.timers.elapsed("joining "+n.ID), p.timers.elapsed("no agent "+n.ID)
	}
}

// send sends a request to the agent of a host. An empty nodeID accepts any node of the
// swarm there.
func (p *Pilot) send(ctx context.Context, h membership.Host, nodeID string, r membership.Request) (membership.Report, error) {
	peer := rpc.Peer{NodeID: nodeID, Hostname: h.Name()}
	if _, port, err := net.SplitHostPort(p.o.Config().Agent.Listen); err == nil && h.IP != "" {
		peer.Addr = net.JoinHostPort(h.IP, port)
	}
	return p.o.Network.Call(ctx, peer, r)
}

// queryAgent adds the report of a node's agent to n.
func (p *Pilot) queryAgent(ctx context.Context, n *membership.Node, self bool, key unlock.Key) {
	ctx, cancel := context.WithTimeout(ctx, agentTimeout)
	defer cancel()
	request := membership.Request{Nonce: rand.Text()}
	var report membership.Report
	var err error
	if self {
		report, err = p.o.Self.Answer(ctx, request)
	} else {
		report, err = p.send(ctx, n.Host, n.ID, request)
	}
	if err != nil {
		n.Agent, n.AgentError = nil, err.Error()
		return
	}
	n.Agent, n.HasKey = &report, !key.IsZero() && report.KeyProof == keyProof(key, n.ID, request.Nonce)
}

func needsPortCheck(n *membership.Node, leader string, maxAge time.Duration) bool {
	if n.Agent == nil || !n.Agent.Worker {
		return false
	}
	last := n.Agent.Port
	return last.By != leader || last.Age > maxAge || (last.Error != "" && last.Age > freshPortCheckAge)
}

// checkPort has the agent of a spare listen on the manager port, and sends a nonce to the
// address that raft will use. The agent reports whether it arrived, to the other managers too.
func (p *Pilot) checkPort(ctx context.Context, n *membership.Node, key unlock.Key) {
	limited, cancel := context.WithTimeout(ctx, agentTimeout)
	defer cancel()
	nonce := rand.Text()
	if _, err := p.send(limited, n.Host, n.ID, membership.Request{Order: membership.OrderListen, Nonce: nonce}); err != nil {
		n.Agent, n.AgentError = nil, err.Error()
		return
	}
	p.o.Network.SendNonce(ctx, n.Agent.RaftAddr(n.IP), nonce)
	p.queryAgent(ctx, n, false, key)
}

// findReturned looks for the agents and the managers of replaced hosts.
func (p *Pilot) findReturned(ctx context.Context, replaced []membership.Replaced) map[string]membership.Returned {
	ctx, cancel := context.WithTimeout(ctx, agentTimeout)
	defer cancel()
	agents := make([]membership.Returned, len(replaced))
	addrs := make([]string, len(replaced))
	var wg sync.WaitGroup
	for i, r := range replaced {
		addrs[i] = r.IP
		wg.Go(func() {
			report, err := p.send(ctx, r.Host, "", membership.Request{})
			agents[i].Refuses = errors.Is(err, rpc.ErrRefused)
			if err == nil && r.AnswersAs(report.NodeID) {
				agents[i].Agent = &report
			}
		})
	}
	ports := p.o.Network.Probe(ctx, addrs)
	wg.Wait()
	returned := map[string]membership.Returned{}
	for i, r := range replaced {
		if agents[i].Agent != nil || r.AnswersAs(ports[i].Answer.NodeID) {
			returned[r.ID] = agents[i]
		}
	}
	return returned
}
