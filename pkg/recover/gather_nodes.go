package recover

import (
	"maps"
	"slices"

	"github.com/moby/swarmkit/v2/api"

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

// demoted returns the host name of a node that was demoted recently.
func (e *Evidence) demoted(id string) string {
	if w, ok := find(e.Demoted, func(w Worker) bool { return w.NodeID == id }); ok {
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
