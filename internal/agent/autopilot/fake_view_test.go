package autopilot

import (
	"context"
	"errors"
	"maps"
	"net"
	"time"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/docker/probe"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

const (
	workerToken = "SWMTKN-1-worker"
	// maxIndex breaks an endless loop of steps, during which virtual time would stand still.
	maxIndex = 2000
)

var errUnreachable = errors.New("no route to host")

// fakeView is a fakeSwarm as one host sees it. It implements SwarmAPI, Network and Local.
type fakeView struct {
	s    *fakeSwarm
	self *fakeHost
}

// call runs the hook of that name, and then do with the swarm locked.
func (v fakeView) call(ctx context.Context, name string, do func() error) error {
	v.s.mu.Lock()
	hook := v.s.hooks[name]
	v.s.mu.Unlock()
	if hook != nil {
		if err := hook(); err != nil {
			return err
		}
	}
	v.s.mu.Lock()
	defer v.s.mu.Unlock()
	if err := ctx.Err(); err != nil {
		return err
	}
	if v.s.around != nil {
		return v.s.around(v.self, name, do)
	}
	return do()
}

// callLeader is a call that needs a leader.
func (v fakeView) callLeader(ctx context.Context, name string, do func() error) error {
	return v.call(ctx, name, func() error {
		if !v.self.voter || !v.s.linked(v.self, v.s.leader) {
			return engine.ErrNoLeader
		}
		return do()
	})
}

// callNode is callLeader for a node object. The name of the call is the verb and the host name.
func (v fakeView) callNode(ctx context.Context, verb, id string, do func(*fakeHost) error) error {
	v.s.mu.Lock()
	h := v.s.find(func(h *fakeHost) bool { return h.listed && h.id == id })
	v.s.mu.Unlock()
	if h == nil {
		return errors.New("node " + id + " not found")
	}
	return v.callLeader(ctx, verb+" "+h.name, func() error { return do(h) })
}

func (v fakeView) config() *config.Config {
	v.s.mu.Lock()
	defer v.s.mu.Unlock()
	c := v.self.config
	return &c
}

func (v fakeView) ReadLabels(ctx context.Context, name string) (o lease.Object, err error) {
	err = v.callLeader(ctx, "read "+name, func() error {
		o, err = frozenStore{configs: v.s.configs}.ReadLabels(ctx, name)
		return err
	})
	return o, err
}

func (v fakeView) CreateLabels(ctx context.Context, name string, labels map[string]string) error {
	return v.UpdateLabels(ctx, lease.Object{Name: name, Labels: labels}) // a missing config has version 0
}

func (v fakeView) UpdateLabels(ctx context.Context, o lease.Object) error {
	return v.callLeader(ctx, "write "+o.Name, func() error {
		if v.s.configs[o.Name].Version != o.Version {
			return lease.ErrConflict
		}
		if v.s.index > maxIndex {
			v.s.t.Error("the pilot repeats steps without end")
			return errInjected
		}
		v.s.putConfig(o.Name, o.Labels)
		return nil
	})
}

func (v fakeView) Cluster(ctx context.Context) (c engine.Cluster, err error) {
	err = v.callLeader(ctx, "read cluster", func() error {
		c = v.s.cluster
		c.Autolock, c.Rotating = !v.s.key.IsZero(), v.s.rotating
		return nil
	})
	return c, err
}

func (v fakeView) SetClusterLabels(ctx context.Context, version uint64, labels map[string]string) error {
	return v.callLeader(ctx, "label cluster", func() error {
		if v.s.cluster.Version != version {
			return lease.ErrConflict
		}
		v.s.cluster.Version, v.s.cluster.Labels = version+1, labels
		return nil
	})
}

func (v fakeView) JoinTokens(ctx context.Context) (engine.JoinTokens, error) {
	tokens := engine.JoinTokens{Worker: engine.NewSecret(workerToken), Manager: engine.NewSecret("SWMTKN-1-manager")}
	return tokens, v.callLeader(ctx, "read tokens", func() error { return nil })
}

func (v fakeView) Nodes(ctx context.Context) (nodes []engine.Node, err error) {
	all, err := fakeManager{view: v}.Nodes(ctx)
	for _, n := range all {
		state := swarm.NodeStateDown
		if n.Ready {
			state = swarm.NodeStateReady
		}
		nodes = append(nodes, engine.Node{NodeID: n.ID, State: string(state)})
	}
	return nodes, err
}

func (v fakeView) Workloads(ctx context.Context) (w workload.Swarm, err error) {
	err = v.callLeader(ctx, "read services on "+v.self.name, func() error {
		w = v.s.services
		for _, h := range v.s.hosts {
			if n := v.s.node(h); h.listed {
				w.Nodes = append(w.Nodes, workload.Node{
					ID: n.ID, Hostname: n.Hostname, Manager: n.Manager, Ready: n.Ready, Availability: n.Availability, Labels: n.Labels,
				})
			}
		}
		return nil
	})
	return w, err
}

func (v fakeView) UpdateNode(ctx context.Context, id string, change func(*swarm.NodeSpec)) error {
	return v.callNode(ctx, "update", id, func(h *fakeHost) error {
		before, verb := h.spec.Role, "label"
		h.spec.Labels = maps.Clone(h.spec.Labels) // earlier responses share the old map
		change(&h.spec)
		switch h.spec.Role {
		case before:
		case swarm.NodeRoleManager:
			verb = "promote"
			h.promoted()
		case swarm.NodeRoleWorker:
			verb, h.voter = "demote", false
		}
		v.s.record(v.self, verb, h)
		return nil
	})
}

// fakeManager is a fakeView as a recovery.Survivor. The methods that the autopilot must not
// call panic.
type fakeManager struct {
	recovery.Survivor
	view fakeView
}

func (m fakeManager) Status(context.Context) (recovery.Status, error) {
	return recovery.Status{State: recovery.StateActive, Control: true}, nil
}

func (m fakeManager) UnlockKey(ctx context.Context) (key unlock.Key, err error) {
	err = m.view.callLeader(ctx, "read key", func() error {
		key = m.view.s.key
		return nil
	})
	return key, err
}

func (m fakeManager) Nodes(ctx context.Context) (nodes []recovery.Node, err error) {
	err = m.view.callLeader(ctx, "list nodes", func() error {
		for _, h := range m.view.s.hosts {
			if h.listed {
				nodes = append(nodes, m.view.s.node(h))
			}
		}
		return nil
	})
	return nodes, err
}

func (s *fakeSwarm) isReady(h *fakeHost) bool {
	return (s.dials(h, s.leader) || time.Since(h.heartbeat) < s.downDelay) && !time.Now().Before(h.readyAt)
}

// managerAt returns the manager that listens on addr, or nil.
func (s *fakeSwarm) managerAt(addr string) *fakeHost {
	return s.find(func(h *fakeHost) bool { return h.votes() && h.raftAddr == addr })
}

// node returns a node as the leader lists it. A voter is reachable if any manager answers at its
// address. The state is unknown after an election, and for a node that has never joined.
func (s *fakeSwarm) node(h *fakeHost) recovery.Node {
	leads, ready := h == s.leader, s.isReady(h)
	known := h.name != "" && time.Since(s.electAt) >= s.downDelay/3
	n := recovery.Node{
		ID: h.id, Hostname: h.name, Host: h.ip, Availability: string(h.spec.Availability), Labels: h.spec.Labels,
		Manager: h.spec.Role == swarm.NodeRoleManager, Voter: h.voter, Leader: leads, Ready: known && ready, Down: known && !ready,
	}
	if h.voter {
		n.Addr, n.Reachable = h.raftAddr, s.dials(s.leader, s.managerAt(h.raftAddr))
	}
	if leads {
		n.Host = "0.0.0.0" // as a real leader lists itself
	}
	return n
}

func (m fakeManager) DressNode(ctx context.Context, id string, labels map[string]string, availability string) error {
	return m.view.UpdateNode(ctx, id, func(spec *swarm.NodeSpec) {
		spec.Labels, spec.Availability = labels, swarm.NodeAvailability(availability)
	})
}

func (m fakeManager) RemoveNode(ctx context.Context, id string) error {
	return m.view.callNode(ctx, "remove", id, func(h *fakeHost) error {
		if h.voter {
			return errors.New("the node is a member of the raft cluster")
		}
		h.listed = false
		m.view.s.record(m.view.self, "remove", h)
		return nil
	})
}

func (v fakeView) NodeID() (string, error) {
	v.s.mu.Lock()
	defer v.s.mu.Unlock()
	return v.self.id, nil
}

func (v fakeView) IsManager() bool {
	// A round that a probe has woken would otherwise repeat just when the next probe begins, and their order would vary.
	if v.s.around != nil {
		time.Sleep(7 * time.Microsecond)
	}
	v.s.mu.Lock()
	defer v.s.mu.Unlock()
	return v.self.voter
}

func (v fakeView) reaches(h *fakeHost) bool { return v.s.dials(v.self, h) }

func (v fakeView) hostAt(addr string) *fakeHost {
	ip, _, _ := net.SplitHostPort(addr)
	return v.s.find(func(h *fakeHost) bool { return h.ip == ip })
}

func (v fakeView) Probe(_ context.Context, addrs []string) []probe.Result {
	v.s.mu.Lock()
	defer v.s.mu.Unlock()
	results := make([]probe.Result, len(addrs))
	for i, addr := range addrs {
		results[i].Err = errUnreachable
		if h := v.s.managerAt(addr); v.reaches(h) {
			results[i] = probe.Result{Answer: probe.Answer{NodeID: h.id, Role: nodecert.ManagerRole}}
		}
	}
	return results
}

func (v fakeView) ProbeQuietly(ctx context.Context, addrs []string) []probe.Result {
	if v.s.around != nil { // keeps a probe and a round from coinciding, which would make their order vary
		time.Sleep(1013 * time.Microsecond)
	}
	return v.Probe(ctx, addrs)
}

func (v fakeView) SendNonce(_ context.Context, addr, nonce string) {
	v.s.mu.Lock()
	defer v.s.mu.Unlock()
	if h := v.hostAt(addr); v.reaches(h) && !h.firewalled && addr == h.raftAddr && nonce == h.nonce {
		h.port.Error = ""
	}
}

func (v fakeView) Answer(_ context.Context, r membership.Request) (membership.Report, error) {
	v.s.mu.Lock()
	defer v.s.mu.Unlock()
	return v.s.report(v.self, r.Nonce), nil
}

// Call models the agent of another host. The name of the call is the order, or "ask", and the
// host name.
func (v fakeView) Call(ctx context.Context, p rpc.Peer, r membership.Request) (report membership.Report, err error) {
	v.s.mu.Lock()
	h, verb := v.hostAt(p.Addr), string(r.Order)
	v.s.mu.Unlock()
	if h == nil {
		return report, errUnreachable
	}
	if verb == "" {
		verb = "ask"
	}
	err = v.call(ctx, verb+" "+h.name, func() error {
		switch {
		case !v.reaches(h) || h.agentDown:
			return errUnreachable
		case p.NodeID != "" && p.NodeID != h.id:
			return rpc.ErrImpostor
		}
		v.follow(h, r)
		report = v.s.report(h, r.Nonce)
		return r.Validate()
	})
	return report, err
}

func (v fakeView) follow(h *fakeHost, r membership.Request) {
	switch r.Order {
	case membership.OrderListen:
		h.nonce, h.port.By, h.port.Error, h.portAt = r.Nonce, v.self.id, "no connection was received", time.Now()
	case membership.OrderRestart:
		h.joinAddr, h.readyAt = "", time.Now().Add(h.restartTime)
		v.s.record(v.self, "restart", h)
	case membership.OrderRejoin:
		if h.joinStuck {
			return
		}
		h.invitation, h.id, h.listed = r.Invitation, h.id+"'", true
		h.spec = swarm.NodeSpec{Role: swarm.NodeRoleWorker, Availability: swarm.NodeAvailability(r.Invitation.Availability)}
		v.s.record(v.self, "rejoin", h)
	}
}

func (s *fakeSwarm) report(h *fakeHost, nonce string) membership.Report {
	r := membership.Report{
		NodeID: h.id, Worker: !h.voter, Acts: h.config.Autopilot.Acts(), Managers: h.config.Autopilot.Managers, Busy: h.busy,
		Engine: "28.5.2", DiskFree: 100 << 30, JoinAddr: h.joinAddr, AdvertiseAddr: h.advertised, Port: h.port, Reaches: h.pilot.Reaches(),
	}
	if h.port.By != "" {
		r.Port.Age = time.Since(h.portAt)
	}
	if h.voter && !h.logStuck {
		r.Index = s.index
	}
	if !h.key.IsZero() {
		r.KeyProof = keyProof(h.key, h.id, nonce)
	}
	return r
}

func (fakeView) OutsideGossip(context.Context, string) ([]quorum.GossipNode, error) { return nil, nil }
