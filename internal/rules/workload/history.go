package workload

import "slices"

// HasRunOn reports whether the remaining tasks of a service with local data show that it has run on a node.
func (m *Model) HasRunOn(serviceName, nodeID string) bool {
	s := m.service(serviceName)
	if s == nil {
		return false
	}
	hasRun := func(t slot) bool { return t.home == nodeID || slices.Contains(t.earlier, nodeID) }
	return slices.ContainsFunc(s.slots, hasRun) || slices.Contains(s.stoppedOn, nodeID)
}
