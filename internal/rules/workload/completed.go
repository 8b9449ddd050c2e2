package workload

import (
	"slices"
	"time"
)

// longDelay exceeds Swarm's default restart delay of five seconds.
const longDelay = 10 * time.Second

// completedReplicas returns the replicas whose tasks do their work and exit with 0. They count as running between two tasks.
func (m *Model) completedReplicas(s *service) (all []slotKey) {
	if s.Job || !slices.ContainsFunc(s.tasks, func(t *Task) bool { return t.State == "complete" }) {
		return nil
	}
	for key, history := range s.histories() {
		if m.hasCompleted(s, history) {
			all = append(all, key)
		}
	}
	return all
}

// hasCompleted takes the tasks of one replica, the newest first. A single exit with 0 proves little, because a server
// also exits so when its dockerd stops.
func (m *Model) hasCompleted(s *service, history []*Task) bool {
	newest := history[0]
	i, isAssigned := m.byID[newest.NodeID]
	if !isAssigned || !m.nodes[i].Ready || newest.Desired == "remove" {
		return false
	}
	hold, held := s.Hold()
	if hold.IsRestoring(newest.NodeID) || m.mustKeepRunning(s) {
		return false
	}

	ended := slices.DeleteFunc(slices.Clone(history), (*Task).wanted)
	completed := 0
	for completed < len(ended) && ended[completed].State == "complete" {
		completed++
	}
	isRestarted := newest.wanted() || held // by Swarm, or by a release
	if completed > 1 && isRestarted && ended[0].Changed.Sub(ended[0].Created) < MaxProbation {
		return true
	}
	if completed == 1 && hold.Restored[ended[0].NodeID] != "" { // the restore has stopped the task before it
		return true
	}

	// Swarm keeps the restart delay even for a task that replaces one which was still waiting.
	last := slices.IndexFunc(ended, func(t *Task) bool { return t.State == "complete" || (t.hasFailed() && !t.wasLostInRestart()) })
	isDelayed := newest.State == "ready" && newest.Desired == "ready" && m.read.Sub(newest.Created) > longDelay
	return isDelayed && last >= 0 && ended[last].State == "complete"
}

// completes reports whether the history shows tasks that do their work and exit with 0. The tasks of a server exit so at each
// reboot, but only after a long time, and the next one does not wait.
func (s *service) completes() bool {
	for _, history := range s.histories() {
		completed := slices.DeleteFunc(slices.Clone(history), func(t *Task) bool { return t.State != "complete" })
		short := slices.DeleteFunc(slices.Clone(completed), func(t *Task) bool { return t.Changed.Sub(t.Created) >= s.RestartDelay+MaxProbation })
		waits := history[0].Desired == "ready" || s.RestartDelay >= MaxProbation
		if len(short) > 1 || (waits && len(completed) > 0) {
			return true
		}
	}
	return false
}

// mustKeepRunning reports whether an exit with 0 is no reason to release a held service. A server may exit so because it cannot use
// its restored data, and Swarm could then start the next task without that data.
func (m *Model) mustKeepRunning(s *service) bool {
	hold, held := s.Hold()
	return held && !hold.Completes && !hold.Finished && m.couldLeaveData(s)
}

// histories returns the tasks of each replica, the newest first.
func (s *service) histories() map[slotKey][]*Task {
	all := map[slotKey][]*Task{}
	for _, t := range s.tasks {
		key := s.keyOf(slot{Task: t})
		all[key] = append(all[key], t)
	}
	return all
}
