package recover

import "slices"

// keepRunningWorkers finds the named hosts that still are their workers. Without a quorum, nobody could know that before.
func (e *Evidence) keepRunningWorkers() {
	if e.Serving != nil || e.Rewind != nil {
		return
	}
	for _, w := range e.NewWorkers {
		if w.NodeID != "" && w.Status.NodeID == w.NodeID && w.Shares == nil {
			e.RunningWorkers = append(e.RunningWorkers, w)
		}
	}
	e.NewWorkers = slices.DeleteFunc(e.NewWorkers, func(w Manager) bool { return e.KeepsWorker(w.NodeID) })
}

// KeepsWorker reports whether one of the RunningWorkers has this name or node ID.
func (e *Evidence) KeepsWorker(name string) bool {
	return slices.ContainsFunc(e.RunningWorkers, func(w Manager) bool { return w.Name == name || w.NodeID == name })
}
