package workload

import "slices"

// RunningAfterRestore returns the IDs of the held services that have got their data, and run a task.
func (m *Model) RunningAfterRestore() (ids []string) {
	running := m.Running()
	for _, s := range m.services {
		if hold, _ := s.Hold(); len(hold.Restored) > 0 && len(hold.Restoring) == 0 && running[s.ID] > 0 {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// FailedShortfalls returns the Shortfalls whose newest task has failed, and that no restore is working on.
// So it has no service that has done its work and exited with 0.
func (m *Model) FailedShortfalls(expected map[string]int) []Shortfall {
	return slices.DeleteFunc(m.Shortfalls(expected), func(f Shortfall) bool {
		s := m.service(f.Service)
		hold, _ := s.Hold()
		hasFailed := len(s.tasks) > 0 && slices.Contains([]string{"failed", "rejected"}, s.tasks[0].State)
		return !hasFailed || len(hold.Restoring) > 0
	})
}
