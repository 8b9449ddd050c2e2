package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/moby/swarmkit/v2/api"
	"go.etcd.io/raft/v3/raftpb"
)

// state is a swarm's state after one entry. States are immutable and form a tree.
type state struct {
	parent      *state
	index, term uint64
	of          *swarm    // the swarm that wrote the entry
	at          time.Time // when, by the true clock
	timed       bool      // the entry has a timestamp, unlike a removal or an election
	objects     map[string]api.StoreObject
	members     map[uint64]*api.RaftMember
}

func (s *state) String() string {
	return fmt.Sprintf("index %d of %s (term %d, written at %s)", s.index, s.of.title, s.term, clock(s.at))
}

// next applies an entry.
func (s *state) next(of *swarm, e raftpb.Entry) *state {
	n := &state{parent: s, index: e.Index, term: e.Term, of: of, at: time.Now(), objects: s.objects, members: s.members}
	if e.Type == raftpb.EntryConfChange {
		var change raftpb.ConfChange
		member := &api.RaftMember{}
		of.must(change.Unmarshal(e.Data), member.Unmarshal(change.Context))
		n.members = maps.Collect(maps.All(s.members))
		n.members[change.NodeID] = member
		if change.Type == raftpb.ConfChangeRemoveNode {
			delete(n.members, change.NodeID)
		}
		return n
	}
	var request api.InternalRaftRequest
	of.must(request.Unmarshal(e.Data))
	n.objects = maps.Collect(maps.All(s.objects))
	for _, a := range request.Action {
		o := objectOf(a)
		n.objects[o.GetID()] = o
		if a.Action == api.StoreActionKindRemove {
			delete(n.objects, o.GetID())
		} else if !n.timed {
			old := s.objects[o.GetID()]
			n.timed = old == nil || !old.GetMeta().UpdatedAt.Equal(o.GetMeta().UpdatedAt)
		}
	}
	return n
}

// ancestor returns the state at an index, or s if that is earlier.
func (s *state) ancestor(index uint64) *state {
	for s.index > index {
		s = s.parent
	}
	return s
}

func (s *state) has(other *state) bool { return s.ancestor(other.index) == other }

// lastWrite returns the time of the last entry that has a timestamp.
func (s *state) lastWrite() time.Time {
	for !s.timed && s.parent != nil {
		s = s.parent
	}
	return s.at
}

func (s *state) isManager(nodeID string) bool {
	node, _ := s.objects[nodeID].(*api.Node)
	return (node == nil || node.Spec.DesiredRole == api.NodeRoleManager) &&
		slices.ContainsFunc(slices.Collect(maps.Values(s.members)), func(m *api.RaftMember) bool { return m.NodeID == nodeID })
}

func (s *state) voters() []uint64 { return slices.Sorted(maps.Keys(s.members)) }

// content identifies the objects and members. It leaves out the version of the cluster, in which a
// restore may set the unlock key.
func (s *state) content() string {
	var all []string
	for id, o := range s.objects {
		if _, ok := o.(*api.Cluster); !ok {
			all = append(all, fmt.Sprint(id, "@", o.GetMeta().Version.Index))
		}
	}
	slices.Sort(all)
	return fmt.Sprint(all, s.voters())
}

// marshal returns the data of a raft snapshot.
func (s *state) marshal() ([]byte, error) {
	var whole api.Snapshot
	for _, id := range s.voters() {
		whole.Membership.Members = append(whole.Membership.Members, s.members[id])
	}
	for _, id := range slices.Sorted(maps.Keys(s.objects)) {
		switch o := s.objects[id].(type) {
		case *api.Cluster:
			whole.Store.Clusters = append(whole.Store.Clusters, o)
		case *api.Node:
			whole.Store.Nodes = append(whole.Store.Nodes, o)
		case *api.Secret:
			whole.Store.Secrets = append(whole.Store.Secrets, o)
		}
	}
	return whole.Marshal()
}

func objectOf(a api.StoreAction) api.StoreObject {
	switch {
	case a.GetCluster() != nil:
		return a.GetCluster()
	case a.GetNode() != nil:
		return a.GetNode()
	}
	return a.GetSecret()
}

func actionOn(kind api.StoreActionKind, object api.StoreObject) api.StoreAction {
	switch o := object.(type) {
	case *api.Cluster:
		return api.StoreAction{Action: kind, Target: &api.StoreAction_Cluster{Cluster: o}}
	case *api.Node:
		return api.StoreAction{Action: kind, Target: &api.StoreAction_Node{Node: o}}
	}
	return api.StoreAction{Action: kind, Target: &api.StoreAction_Secret{Secret: object.(*api.Secret)}}
}
