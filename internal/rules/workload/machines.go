package workload

import "time"

// Machines records on which machines the backups have found the nodes. A manual copy of a swarm has the same node IDs on
// other machines, so it can tell at once that the original may still need the backups that both share.
type Machines struct {
	// Timeline is where the entries apply. A recovery begins another one, and may keep the node IDs.
	Timeline string `json:"timeline"`
	// ByNode has a digest of the machine for each node ID.
	ByNode map[string]string `json:"by_node,omitempty"`
	// Moved is when a node was last found on another machine, or zero.
	Moved time.Time `json:"moved,omitzero"`
}

// With adds what a run has found, by node ID. A node that has not answered keeps its entry.
func (m Machines) With(timeline string, nodes []Node, found map[string]string, now time.Time) Machines {
	if m.Timeline != timeline {
		m = Machines{}
	}
	next := Machines{Timeline: timeline, ByNode: map[string]string{}, Moved: m.Moved}
	for _, n := range nodes {
		before := m.ByNode[n.ID]
		current := found[n.ID]
		if current == "" {
			current = before
		}
		if before != "" && current != before {
			next.Moved = now.UTC()
		}
		if current != "" {
			next.ByNode[n.ID] = current
		}
	}
	return next
}

// Has reports whether the backups have found a node on this machine. An earlier timeline shows nothing, because a
// recovery may have moved the node.
func (m Machines) Has(timeline, nodeID, machine string) bool {
	return machine != "" && m.Timeline == timeline && m.ByNode[nodeID] == machine
}
