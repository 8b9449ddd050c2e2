package restore

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/probe"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

const (
	// unknownAddress stands for this host's address until the operator has given it. It is reserved for
	// documentation, and nothing is sent there.
	unknownAddress = "192.0.2.1"
	portsTimeout   = time.Minute
)

// peer is a host of the recovered swarm, for the check of the ports.
type peer struct {
	*hostCheck
	probe.Listening
	// raftPort is empty for a worker.
	raftPort string
	// joins is false for a node that stays in the swarm. The others join at the one that leads.
	joins, leads bool
	// isFenced means that the operator may have isolated it on purpose.
	isFenced bool
	// outcomes is nil if swarmdr cannot dial from there.
	outcomes map[probe.Endpoint]probe.Outcome
}

// portCheck finds the closed ports between the hosts.
type portCheck struct {
	peers []*peer
	// agentPort is empty if the hosts get no agents.
	agentPort   string
	hasServices bool
	usesCron    bool
}

// checkPorts adds to the checks, and returns them with those of the managers that keep working.
func (t *Target) checkPorts(ctx context.Context, p *recovery.Plan, checks []*hostCheck) []*hostCheck {
	pc := portCheck{hasServices: p.Services != nil, usesCron: t.UsesCron()}
	for _, c := range checks {
		if c.getsSetUp && (c.Worker || !pc.usesCron) {
			_, pc.agentPort, _ = net.SplitHostPort(t.host.Config.Agent.Listen)
		}
		if c.IsHere() || (c.dockerd.Error == "" && c.reachedAt() != "") {
			pc.peers = append(pc.peers, mappedPeer(p, c))
		}
	}
	for _, m := range t.workingManagers(p) {
		pc.peers = append(pc.peers, m)
		checks = append(checks, m.hostCheck)
	}
	if slices.ContainsFunc(pc.peers, func(h *peer) bool { return !h.IsHere() && h.reachedAt() != "" }) {
		pc.run(ctx)
	}
	return checks
}

// reachedAt returns the host in the URL, which is empty for a socket.
func (c *hostCheck) reachedAt() string {
	u, err := url.Parse(c.url)
	if err != nil {
		return ""
	}
	return u.Hostname()
}

func mappedPeer(p *recovery.Plan, c *hostCheck) *peer {
	h := &peer{hostCheck: c, joins: !c.Member, isFenced: !c.isNew() && slices.Contains(p.Fenced, c.NodeID)}
	broken, isBroken := find.First(p.Broken, func(b recovery.Broken) bool { return b.NodeID == c.NodeID })
	switch {
	case c.Worker && c.Member:
		h.Listening.Host = c.dockerd.Status.Addr
	case c.Worker:
	case isBroken:
		h.advertise(broken.Addr)
	case p.Evidence.Serving != nil: // it keeps working, and takes the data of another node
		n, _ := find.First(p.Evidence.Serving.Nodes, func(n recovery.Node) bool { return n.ID == c.NodeID })
		h.advertise(n.Addr)
		h.joins, h.leads = false, n.Leader
	case c.IsHere():
		h.advertise(p.Address)
		h.joins, h.leads = false, true
		h.isFenced = false
	default:
		h.advertise(c.dockerd.Addr)
	}
	h.IsOwn = h.address() != "" && h.address() == c.reachedAt()
	return h
}

// workingManagers returns those of a swarm with a quorum.
func (t *Target) workingManagers(p *recovery.Plan) (all []*peer) {
	s := p.Evidence.Serving
	if s == nil {
		return nil
	}
	for _, n := range s.Nodes {
		if _, isMapped := p.HostOf(n.ID); isMapped || !n.Reachable {
			continue
		}
		c := &hostCheck{}
		named, isNamed := find.First(p.Evidence.Managers, func(m recovery.Manager) bool { return m.Status.NodeID == n.ID })
		switch {
		case n.ID == s.Self:
		case isNamed:
			c.MappedHost = recovery.MappedHost{Option: named.Name, Host: named.Host}
			c.url = t.urlOf(c.MappedHost)
		default:
			c.MappedHost = recovery.MappedHost{Option: n.ID, Host: n.Hostname}
		}
		h := &peer{hostCheck: c, leads: n.Leader}
		h.advertise(n.Addr)
		if n.Leader { // another manager may have died seconds ago
			h.IsOwn = true
			h.Ports = []string{h.raftPort + "/tcp"}
		}
		all = append(all, h)
	}
	return all
}

func (h *peer) address() string { return h.Listening.Host }

func (h *peer) advertise(addr string) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		host = addr
	}
	if host != unknownAddress {
		h.Listening.Host = host
	}
	h.raftPort = cmp.Or(port, probe.Port)
}

func (pc portCheck) portsOf(h *peer) []probe.Endpoint {
	at := func(port, network string) probe.Endpoint {
		return probe.Endpoint{Host: h.address(), Port: port, Network: network}
	}
	all := []probe.Endpoint{at(h.raftPort, "tcp"), at(pc.agentPort, "tcp"), at(probe.Gossip, "tcp"), at(probe.Gossip, "udp"), at(probe.Data, "udp")}
	return slices.DeleteFunc(all, func(e probe.Endpoint) bool { return e.Port == "" })
}

func (pc portCheck) run(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, portsTimeout)
	defer cancel()
	var leader string
	if h, found := find.First(pc.peers, func(h *peer) bool { return h.leads }); found {
		leader = h.address()
	}
	stops := make([]func(), len(pc.peers))
	var wg sync.WaitGroup
	for i, h := range pc.peers {
		wg.Go(func() { stops[i] = pc.listen(ctx, h, leader) })
	}
	wg.Wait()
	for _, h := range pc.peers {
		wg.Go(func() { pc.dial(ctx, h) })
	}
	wg.Wait()
	for _, stop := range stops {
		wg.Go(stop)
	}
	wg.Wait()
	for _, h := range pc.peers {
		if ctx.Err() != nil { // the listeners have stopped early
			h.notef("its ports are not checked, because a host did not answer in time.")
			continue
		}
		for _, e := range pc.portsOf(h) {
			pc.judge(h, e)
		}
	}
}

func (pc portCheck) listen(ctx context.Context, h *peer, leader string) (stop func()) {
	o := probe.ListenOptions{Host: h.address(), Manager: leader, Ports: pc.portsOf(h), MayBind: h.isNew()}
	var l probe.Listening
	var err error
	switch {
	case h.IsHere():
		h.login = engine.InspectLocal(ctx)
		l, stop = probe.Listen(ctx, o)
	case isSSH(h.url):
		if h.login.User == "" {
			h.login, _ = engine.InspectRemote(ctx, h.url) // only for the remedy
		}
		l, stop, err = node.ListenOn(ctx, h.url, o)
	default:
		return func() {}
	}
	if err != nil {
		h.notef("it is not checked whether it reaches the ports of the other hosts: %v.", err)
		return stop
	}
	l.IsOwn = l.IsOwn || h.IsOwn
	h.Listening = l
	h.outcomes = map[probe.Endpoint]probe.Outcome{}
	return stop
}

func (pc portCheck) dial(ctx context.Context, from *peer) {
	var endpoints []probe.Endpoint
	for _, to := range pc.peers {
		if to == from || to.address() == "" || (!from.joins && !to.joins) {
			continue
		}
		for _, e := range pc.portsOf(to) {
			isNeeded := e.Port != pc.agentPort || !from.Worker
			canAnswer := e.Network == "tcp" || slices.Contains(to.Ports, e.Name())
			if isNeeded && canAnswer {
				endpoints = append(endpoints, e)
			}
		}
	}
	if from.outcomes == nil || len(endpoints) == 0 {
		return
	}
	var outcomes []probe.Outcome
	var err error
	if from.IsHere() {
		outcomes = probe.Dial(ctx, endpoints)
	} else if outcomes, err = node.DialFrom(ctx, from.url, endpoints); err != nil {
		from.notef("it is not checked whether it reaches the ports of the other hosts: %v.", err)
		return
	}
	for i, e := range endpoints {
		from.outcomes[e] = outcomes[i]
	}
}

// judge refuses only if the host is known to be at that address, and the recovery needs the port.
func (pc portCheck) judge(to *peer, e probe.Endpoint) {
	var blocked []*peer
	var names []string
	isFatal := false
	for _, from := range pc.peers {
		outcome, isTried := from.outcomes[e]
		isUnused := outcome == probe.Rejected && !slices.Contains(to.Ports, e.Name())
		if !isTried || outcome == probe.Open || isUnused {
			continue
		}
		blocked = append(blocked, from)
		names = append(names, fmt.Sprintf("%s (%s)", from.label(), outcome))
		isFatal = isFatal || (to.IsOwn && outcome != probe.Unknown && pc.needs(from, to, e))
	}
	if len(blocked) == 0 {
		return
	}
	to.reportf(isFatal, "port %s of %s cannot be reached from %s. %s", e.Name(), e.Host, words.List(names), portRemedy(to, e, blocked))
}

// needs reports whether the recovery fails without this connection.
func (pc portCheck) needs(from, to *peer, e probe.Endpoint) bool {
	switch {
	case e.Network == "udp", from.isFenced, to.isFenced: // datagrams may be lost, and a swarm may have another data port
		return false
	case e.Port == to.raftPort:
		return !from.Worker || (from.joins && to.leads)
	case e.Port == pc.agentPort: // a new manager gets its settings from the agent of any other
		hasOther := slices.ContainsFunc(pc.peers, func(h *peer) bool { return h != to && !h.joins && !h.Worker })
		return from.getsSetUp && to.IsHere() && !hasOther && !pc.usesCron
	}
	return pc.hasServices && (from.isNew() || to.isNew())
}
