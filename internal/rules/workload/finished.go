package workload

import (
	"slices"
	"time"
)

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

// WasLastServer reports whether a service has exited with 0 for good, and nothing serves its data on a node in its place. Of several
// writers that have all exited, the one that ran longest was the server, and the others were migrations.
func (m *Model) WasLastServer(serviceName, nodeID string, d Data) bool {
	s := m.service(serviceName)
	if s == nil || !m.hasFinishedOn(serviceName, nodeID) || !s.Writes(d) || m.read.Sub(s.tasks[0].Changed) <= longDelay {
		return false
	}
	return !slices.ContainsFunc(m.OtherWritersOf(serviceName, m.PlaceOf(serviceName, nodeID, d)), func(name string) bool {
		other := m.service(name)
		return other == nil || !other.Finished || m.HasServed(name, nil) || s.wasOutlastedBy(other)
	})
}

// minServerLifetime is longer than a migration or a nightly job takes.
const minServerLifetime = 6 * time.Hour

// ServingTasks returns the IDs of the tasks that have shown a one-shot service with data to be a server. Only a running task can show
// that, because each restart of dockerd renews the time at which a finished one has ended. So they are remembered until they have a successor.
func (m *Model) ServingTasks() (ids []string) {
	for _, s := range m.services {
		if !s.OneShot || s.Job || len(s.data) == 0 {
			continue
		}
		for _, history := range s.histories() {
			if newest := history[0]; m.hasRunFor(newest, minServerLifetime) || slices.Contains(m.policy.Runs.Servers, newest.ID) {
				ids = append(ids, newest.ID)
			}
		}
	}
	slices.Sort(ids)
	return ids
}

// HasServed reports whether a service has exited with 0 for good, although its last task is known to be a server, or somebody has stopped
// that task. stopped are IDs of tasks.
func (m *Model) HasServed(serviceName string, stopped []string) bool {
	s := m.service(serviceName)
	if s == nil || !s.Finished || m.read.Sub(s.tasks[0].Changed) <= longDelay {
		return false
	}
	return slices.Contains(m.policy.Runs.Servers, s.tasks[0].ID) || slices.Contains(stopped, s.tasks[0].ID)
}

// FinishedTasks returns the IDs of the last tasks of the Finished services with local data, if they ran on a node.
func (m *Model) FinishedTasks(nodeID string) (ids []string) {
	for _, s := range m.services {
		if s.Finished && len(s.data) > 0 && s.tasks[0].NodeID == nodeID {
			ids = append(ids, s.tasks[0].ID)
		}
	}
	return ids
}

// wasOutlastedBy is false in doubt. A restart of dockerd gives all finished tasks the same end.
func (s *service) wasOutlastedBy(other *service) bool {
	hasOwnEnd := s.lastRun() < maxFailedLifetime || other.tasks[0].Changed.Sub(s.tasks[0].Changed) > time.Minute
	return hasOwnEnd && other.lastRun() > s.lastRun()
}

// lastRun returns how long the newest task of a Finished service has existed.
func (s *service) lastRun() time.Duration { return s.tasks[0].Changed.Sub(s.tasks[0].Created) }
