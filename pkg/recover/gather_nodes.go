package recover

import (
	"maps"
	"net"
	"slices"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// Worker is a worker node of the log.
type Worker struct {
	NodeID   string `json:"node_id"`
	Hostname string `json:"hostname"`
	Zone     string `json:"zone,omitempty"`
}

func (e *Evidence) workers() []Worker {
	var all []Worker
	for _, o := range e.state.OfKind(raftlog.KindNode) {
		if n, err := e.state.Node(o.ID); err == nil && n != nil && n.Role == api.NodeRoleWorker {
			all = append(all, Worker{o.ID, o.Name, e.zone(o.ID)})
		}
	}
	return all
}

// nonVoter is a node without a vote, at the address from which it has last connected.
type nonVoter struct {
	Peer
	hasManagerRole bool
}

func (e *Evidence) readNonVoters() (all []nonVoter) {
	for _, o := range e.state.OfKind(raftlog.KindNode) {
		n, err := e.state.Node(o.ID)
		isVoter := slices.ContainsFunc(e.state.Members, func(m raftlog.Member) bool { return m.NodeID == o.ID })
		if err != nil || n == nil || isVoter || o.ID == e.Contents.NodeID {
			continue
		}
		peer := Peer{NodeID: o.ID, Hostname: e.hostname(o.ID), Addr: net.JoinHostPort(n.Status.Addr, "2377")}
		all = append(all, nonVoter{peer, n.Spec.DesiredRole == api.NodeRoleManager})
	}
	return all
}

// lastRemoval returns the first index of the last run of removed voters. force-new-cluster writes such a run.
func lastRemoval(log *raftlog.Log) uint64 {
	first := log.RaftSnapshot().Index
	var previous uint64
	for _, change := range log.ConfChanges() {
		if change.Op != raftlog.Remove {
			continue
		}
		if change.Index != previous+1 {
			first = change.Index
		}
		previous = change.Index
	}
	return first
}

func (e *Evidence) isDemoted(id string) bool {
	return slices.ContainsFunc(e.Demoted, func(w Worker) bool { return w.NodeID == id })
}

// demoted returns the host name of a node that was demoted recently.
func (e *Evidence) demoted(id string) string {
	if w, ok := find.First(e.Demoted, func(w Worker) bool { return w.NodeID == id }); ok {
		return w.Hostname
	}
	return id
}

func (e *Evidence) labels(nodeID string) []string {
	n, err := e.state.Node(nodeID)
	if err != nil || n == nil {
		return nil
	}
	return slices.Sorted(maps.Keys(n.Spec.Annotations.Labels))
}

func (e *Evidence) zone(nodeID string) string {
	n, ok := e.state.Object(raftlog.KindNode, nodeID)
	if !ok {
		return ""
	}
	// The first of these labels that the node has counts.
	for _, label := range []string{e.zoneLabel, "topology.kubernetes.io/zone", "topology.zone", "zone", "az", "datacenter"} {
		if zone := n.Label(label); zone != "" {
			return zone
		}
	}
	return ""
}
