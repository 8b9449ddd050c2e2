package sim

import (
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/moby/swarmkit/v2/api"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// swarm is one history: managers that can reach each other.
type swarm struct {
	*world
	title      string
	clone      bool   // it runs beside the real swarm
	byHand     bool   // no recovery has labeled it
	parent     *swarm // nil if it began at index 1
	born, died time.Time
	hosts      []*host
	states     map[position]*state
	head       *state // the last committed state
	forced     uint64 // the index of the last removal by --force-new-cluster
	wrote      bool
	touch      atomic.Bool // a shipper has asked for a write
	marks      chan chan snapshot.WriteBarrier
	// unknownFork is true if compaction may have removed the entries that show where it left its parent.
	unknownFork bool
	ledger
}

type position struct{ index, term uint64 }

func (w *world) newSwarm(name string, hosts ...*host) *swarm {
	s := &swarm{world: w, title: w.name(name + "-"), born: time.Now(), hosts: hosts, states: map[position]*state{}, head: &state{}}
	s.shipped, s.timelines, s.marks = map[*state]promise{}, map[string]bool{}, make(chan chan snapshot.WriteBarrier)
	s.parent = hosts[0].tip.of
	for _, h := range hosts {
		h.swarm = s
		for at := h.tip; at.parent != nil; at = at.parent {
			s.states[position{at.index, at.term}] = at
		}
	}
	w.swarms = append(w.swarms, s)
	w.say("INCIDENT %s begins on %s after index %d", s.title, hosts[0].id, hosts[0].tip.index)
	return s
}

// forget drops the states that --force-new-cluster discards.
func (s *swarm) forget(after uint64) {
	maps.DeleteFunc(s.states, func(at position, _ *state) bool { return at.index > after })
}

// found initializes a swarm at index 1.
func (w *world) found(h *host, name string) *swarm {
	s := w.newSwarm(name, h)
	h.create()
	context, err := h.self.Marshal()
	w.must(err, h.raft.Bootstrap([]raft.Peer{{ID: h.self.RaftID, Context: context}}))
	s.elect(h)
	cluster := &api.Cluster{ID: w.cluster, Spec: api.ClusterSpec{Annotations: api.Annotations{Name: "default"}}, RootCA: api.RootCA{CACert: w.ca.Certs}}
	if h.kek != nil {
		setUnlockKey(cluster, h.kek)
	}
	h.write(api.StoreActionKindCreate, cluster, managerNode(h.self.NodeID))
	h.startAgent()
	return s
}

func managerNode(id string) *api.Node {
	return &api.Node{ID: id, Role: api.NodeRoleManager, Spec: api.NodeSpec{DesiredRole: api.NodeRoleManager}}
}

func (s *swarm) live() bool { return s.died.IsZero() }

func (s *swarm) stop() {
	if s.live() {
		s.say("%s stops at index %d", s.title, s.head.index)
		s.died = time.Now()
		for _, h := range s.hosts {
			h.crash(false)
		}
	}
}

func (h *host) connected() bool { return h.raft != nil && !h.isolated }

func (h *host) leads() bool { return h.raft != nil && h.leader == h.self.RaftID }

func (s *swarm) where(ok func(*host) bool) []*host {
	return slices.DeleteFunc(slices.Clone(s.hosts), func(h *host) bool { return !ok(h) })
}

func (s *swarm) member(raftID uint64) *host {
	if found := s.where(func(h *host) bool { return h.self.RaftID == raftID }); len(found) > 0 {
		return found[0]
	}
	return nil
}

// leader returns the leader if it has a quorum and has committed its whole log.
func (s *swarm) leader() *host {
	for _, h := range s.where((*host).leads) {
		if h.tip == s.head && h.hasQuorum() {
			return h
		}
	}
	return nil
}

func (h *host) hasQuorum() bool {
	reached := h.swarm.where(func(p *host) bool {
		return (p == h || h.connected() && p.connected()) && h.tip.members[p.self.RaftID] != nil
	})
	return 2*len(reached) > len(h.tip.members)
}

// settle delivers messages until all raft nodes are idle.
func (s *swarm) settle() {
	for again, rounds := true, 0; again; rounds++ {
		again = false
		if rounds > 1000 {
			s.Fatalf("the engines of %s do not settle", s.title)
		}
		for _, h := range s.hosts {
			if h.raft != nil && h.raft.HasReady() {
				again = true
				s.deliver(h, h.advance())
			}
		}
	}
	if s.wrote {
		s.wrote = false
		for _, h := range s.hosts {
			h.notify()
		}
	}
}

func (s *swarm) deliver(from *host, messages []raftpb.Message) {
	for _, m := range messages {
		to := s.member(m.To)
		if to != nil && from.connected() && to.connected() {
			_ = to.raft.Step(m) // raft refuses answers of removed members
		}
		if m.Type == raftpb.MsgSnap {
			from.raft.ReportSnapshot(m.To, raft.SnapshotFinish)
		}
	}
}

// elect lets a host stand for election. Followers never tick, because their timeouts would not
// follow from the seed.
func (s *swarm) elect(candidate *host) {
	s.settle()
	for _, h := range s.where(func(h *host) bool { return h.connected() && candidate.connected() }) {
		s.must(h.raft.ForgetLeader())
	}
	s.must(candidate.raft.Campaign())
	s.settle()
	if candidate.leads() {
		s.say("%s leads %s in term %d from index %d", candidate.id, s.title, candidate.tip.term, candidate.tip.index)
	}
}

func (s *swarm) step(stormy bool) {
	for _, h := range s.where((*host).leads) {
		h.raft.Tick()
	}
	s.settle()
	if h := pick(s.world, s.hosts...); h.raft != nil && !h.leads() && (h.isolated && s.oneIn(8) || !h.isolated && s.leader() == nil) {
		s.elect(h)
	}
	if leader := s.leader(); leader != nil {
		if s.touch.Swap(false) {
			leader.mark()
		}
		barrier := make(chan snapshot.WriteBarrier)
		select {
		case s.marks <- barrier:
			barrier <- leader.mark()
			synctest.Wait()
		default:
		}
		s.keepThreeManagers(leader)
	}
	for _, h := range s.hosts {
		if !stormy && h.agent == nil {
			h.startAgent()
		}
	}
	if !stormy {
		return
	}
	for _, h := range s.where((*host).leads) {
		if s.oneIn(3) || h.isolated && s.oneIn(2) {
			h.change()
		}
	}
	if s.oneIn(4) {
		s.fault(pick(s.world, s.hosts...))
	}
}

// change creates or removes a secret.
func (h *host) change() {
	secrets := slices.DeleteFunc(slices.Sorted(maps.Keys(h.tip.objects)), func(id string) bool { return !strings.HasPrefix(id, "secret") })
	if len(secrets) > 3 && h.oneIn(3) {
		h.write(api.StoreActionKindRemove, h.tip.objects[pick(h.world, secrets...)])
		return
	}
	h.write(api.StoreActionKindCreate, h.newSecret())
}

func (w *world) newSecret() *api.Secret {
	name := w.name("secret")
	return &api.Secret{ID: name, Spec: api.SecretSpec{Annotations: api.Annotations{Name: name}, Data: make([]byte, w.IntN(400))}}
}

// mark creates and removes an object, as Touch and the write barrier of a backup do.
func (h *host) mark() snapshot.WriteBarrier {
	secret, index := h.newSecret(), h.tip.index
	h.write(api.StoreActionKindCreate, secret)
	h.write(api.StoreActionKindRemove, secret)
	return snapshot.WriteBarrier{ID: secret.ID, Index: index}
}

// keepThreeManagers removes a demoted manager or adds a manager, one change at a time. Clones get no
// new managers.
func (s *swarm) keepThreeManagers(leader *host) {
	if len(s.where((*host).connected)) < len(s.hosts) || !s.oneIn(3) {
		return
	}
	if !s.head.isManager(leader.self.NodeID) {
		s.elect(pick(s.world, s.hosts...))
		return
	}
	for _, id := range s.head.voters() {
		if h := s.member(id); h == nil || !s.head.isManager(h.self.NodeID) {
			s.say("%s removes member %d", s.title, id)
			_ = leader.raft.ProposeConfChange(raftpb.ConfChange{ID: leader.tip.index, Type: raftpb.ConfChangeRemoveNode, NodeID: id})
			s.settle()
			return
		}
	}
	for _, h := range s.where(func(h *host) bool { return s.head.members[h.self.RaftID] == nil }) {
		h.crash(false)
		s.hosts = s.where(func(other *host) bool { return other != h })
	}
	if len(s.hosts) < 3 && !s.clone {
		s.join(leader)
	}
}

// join prefers the ID of a manager that a recovery has dropped, as the product does.
func (s *swarm) join(leader *host) {
	nodeID := ""
	for _, id := range slices.Sorted(maps.Keys(s.head.objects)) {
		if node, ok := s.head.objects[id].(*api.Node); ok && node.Spec.DesiredRole == api.NodeRoleManager && !s.head.isManager(id) {
			nodeID = id
		}
	}
	if nodeID == "" {
		nodeID = s.name("node")
		leader.write(api.StoreActionKindCreate, managerNode(nodeID))
	}
	h := s.newHost(nodeID, leader.kek)
	s.say("%s joins %s as %s, member %d", h.id, s.title, nodeID, h.self.RaftID)
	h.swarm, s.hosts = s, append(s.hosts, h)
	h.create()
	context, err := h.self.Marshal()
	s.must(err, leader.raft.ProposeConfChange(raftpb.ConfChange{Type: raftpb.ConfChangeAddNode, NodeID: h.self.RaftID, Context: context}))
	s.settle()
	leader.raft.Tick()
	s.settle()
	h.startAgent()
}
