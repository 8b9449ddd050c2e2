package workload

import "slices"

// findFinished returns the nodes of a one-shot service if the last task of each replica has completed, and otherwise
// nil. tasks has the newest first. A held service has not finished, because it is meant to run after its release.
func (s *service) findFinished(tasks []*Task) (nodeIDs []string) {
	if !s.OneShot || s.Job || len(s.slots) > 0 {
		return nil
	}
	seen := map[slotKey]bool{}
	for _, t := range tasks {
		key := s.keyOf(slot{Task: t})
		if seen[key] || t.Desired == "remove" {
			continue
		}
		if t.State != "complete" {
			return nil
		}
		seen[key] = true
		nodeIDs = append(nodeIDs, t.NodeID)
	}
	if _, held := s.Hold(); held || len(nodeIDs) < s.Replicas {
		return nil
	}
	return nodeIDs
}

// hasFinishedOn reports whether a Finished service has run on a node, or on one that this node has replaced.
func (m *Model) hasFinishedOn(serviceName, nodeID string) bool {
	s := m.service(serviceName)
	return s != nil && slices.ContainsFunc(s.finishedOn, func(id string) bool { return m.successor(id) == nodeID })
}
