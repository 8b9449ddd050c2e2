package workload

import (
	"cmp"
	"slices"
)

// IsDown reports whether a service wants a task, and has none that runs, starts or waits for its next run.
// It is false for a job, and for a held service, which waits on purpose.
func (m *Model) IsDown(name string) bool {
	s := cmp.Or(m.service(name), &service{})
	if !m.wantsTask(s) {
		return false
	}
	if len(s.tasks) == 0 && !s.Global { // Swarm is about to create the first one
		return false
	}
	if len(m.restingReplicas(s)) > 0 {
		return false
	}

	failures := m.failures(s)
	for key, history := range s.histories() {
		if m.mayHaveDoneItsWork(history) || (!failures[key].Repeated && m.runsOrStarts(history)) {
			return false
		}
	}
	return true
}

// mayHaveDoneItsWork takes the tasks of one replica, the newest first.
func (m *Model) mayHaveDoneItsWork(history []*Task) bool {
	newest := history[0]
	if newest.State == "complete" { // its restart policy may allow no further run
		return m.isReady(newest.NodeID)
	}

	// With a task history limit of 1, nothing shows why a task waits for its restart delay.
	return len(history) == 1 && newest.State == "ready" && m.isReady(newest.NodeID)
}

func (m *Model) wantsTask(s *service) bool {
	if _, isHeld := s.Hold(); isHeld || s.Job || s.Finished || s.IsIncluded() {
		return false
	}
	if !s.Global {
		return s.Replicas > 0
	}
	return !m.isSwitchedOff(s)
}

// isSwitchedOff reports whether the service has changed so that no node matches, and not its nodes. A global service
// cannot be scaled to 0, so people give it such a constraint.
func (m *Model) isSwitchedOff(s *service) bool {
	if m.countMatching(s) > 0 {
		return false
	}
	if len(s.tasks) > 0 && s.tasks[0].wasStoppedByConstraint() { // Swarm reports that only if the node has changed
		return false
	}
	if len(s.tasks) > 0 && s.tasks[0].Placement != nil { // it outlasts later updates
		return m.countMatching(s.withConstraints(s.tasks[0].Placement.Constraints)) > 0
	}
	return s.Previous != nil && m.countMatching(s.withConstraints(s.Previous.Constraints)) > 0
}

func (s *service) withConstraints(texts []string) *service {
	spec := s.Service
	spec.Constraints = texts
	return newService(spec, nil)
}

// runsOrStarts takes the tasks of one replica, the newest first.
func (m *Model) runsOrStarts(history []*Task) bool {
	// A task that an update is stopping counts too. The swarm lists the tasks of a lost node in their last known state.
	if slices.ContainsFunc(history, func(t *Task) bool { return t.State == "running" && m.isReady(t.NodeID) }) {
		return true
	}

	newest := history[0]
	if !newest.HasContainer && isRejectedRepeatedly(history) {
		return false
	}
	if !newest.wanted() { // Swarm replaces it at once, unless the restart policy forbids that
		return m.read.Sub(newest.Changed) <= longDelay
	}
	if newest.Desired == "running" && m.isReady(newest.NodeID) {
		return true
	}
	return m.read.Sub(newest.Created) <= longDelay // it waits for a node, or for its restart delay
}

func isRejectedRepeatedly(history []*Task) bool {
	ended := slices.DeleteFunc(slices.Clone(history), (*Task).wanted)
	return len(ended) >= minFailures && !slices.ContainsFunc(ended[:minFailures], func(t *Task) bool { return t.State != "rejected" })
}

func (m *Model) isReady(nodeID string) bool {
	i, exists := m.byID[nodeID]
	return exists && m.nodes[i].Ready
}

// restingReplicas returns the replicas that have done their work, and have no running task until their next run.
func (m *Model) restingReplicas(s *service) (all []slotKey) {
	if s.Job || !slices.ContainsFunc(s.tasks, func(t *Task) bool { return t.State == "complete" }) {
		return nil
	}
	for key, history := range s.histories() {
		newest := history[0]
		if newest.State == "running" || !newest.wanted() {
			continue
		}
		hasJustCompleted := len(history) > 1 && history[1].State == "complete" && m.isReady(newest.NodeID)
		if hasJustCompleted || m.hasCompleted(s, history) {
			all = append(all, key)
		}
	}
	return all
}
