package workload

import "slices"

// WaitsForNode reports whether a node that is down accounts for a shortfall: the service may run there, and
// has no task that fails elsewhere.
func (m *Model) WaitsForNode(f Shortfall, nodeID string) bool {
	s := m.service(f.Service)
	i, exists := m.byID[nodeID]
	if s == nil || !exists || f.Waits || !f.LastFailure.IsZero() || len(m.awaited(s)) > 0 {
		return false
	}
	n := &m.nodes[i]
	if n.Ready || n.Availability != Active || !s.matches(n) {
		return false
	}
	waits := slices.Contains(m.absentNodes(s), n.Name())
	for _, t := range s.slots {
		switch {
		case t.NodeID == "", t.NodeID == nodeID:
			waits = true
		case t.State != "running":
			return false
		}
	}
	return waits
}
