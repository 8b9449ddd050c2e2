package workload

import (
	"cmp"
	"slices"
	"time"
)

// HasRunOn reports whether the remaining tasks of a service with local data show that it has run on a node.
func (m *Model) HasRunOn(serviceName, nodeID string) bool {
	s := m.service(serviceName)
	if s == nil {
		return false
	}
	hasRun := func(t slot) bool { return t.home == nodeID || slices.Contains(t.earlier, nodeID) }
	return slices.ContainsFunc(s.slots, hasRun) || (len(s.data) > 0 && slices.Contains(s.stoppedOn, nodeID))
}

// HasStoppedSince reports whether a task of the service with this name has run on a node until after a time.
func (m *Model) HasStoppedSince(serviceName, nodeID string, since time.Time) bool {
	return slices.ContainsFunc(cmp.Or(m.service(serviceName), &service{}).tasks, func(t *Task) bool {
		return t.NodeID == nodeID && t.started() && t.Changed.After(since)
	})
}
