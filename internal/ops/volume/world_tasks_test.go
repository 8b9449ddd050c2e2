package volume

import (
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

const (
	taskComplete = "complete"
	taskFailed   = "failed"
	// failureInterval is the restart delay after a failed task. The delay after a completed task outlasts each test.
	failureInterval = 300 * time.Millisecond
)

// taskExit makes the tasks of a service end as soon as they start. The next task waits on the same node.
type taskExit struct {
	state string
	// The tasks that were created before since keep running.
	since time.Time
}

func (w *world) setExit(service string, exit taskExit) {
	w.change(func() {
		if w.exits == nil {
			w.exits = map[string]taskExit{}
		}
		w.exits[service] = exit
	})
}

// fillsSlot is true for a task that runs, or waits for its restart delay.
func fillsSlot(t workload.Task) bool { return t.State == "running" || t.State == "ready" }

func (w *world) hasExited(t workload.Task) bool { return t.State == w.exits[t.ServiceID].state }

// applyExits ends the tasks that are due. The caller holds the mutex.
func (w *world) applyExits() {
	for i, t := range slices.Clone(w.state.Tasks) {
		exit, found := w.exits[t.ServiceID]
		switch {
		case !found, !fillsSlot(t), t.Created.Before(exit.since):
		case t.State == "running" && exit.state == taskFailed:
			for range 3 { // it keeps failing at once
				i = w.endTask(i, taskFailed)
			}
		case t.State == "running", exit.state == taskFailed && time.Since(t.Created) > failureInterval:
			w.endTask(i, exit.state)
		}
	}
}

// endTask takes the index of a task, and returns the index of its successor.
func (w *world) endTask(i int, state string) int {
	t := &w.state.Tasks[i]
	w.nodes[t.NodeID].Stop(t.ID)
	t.State, t.Desired = state, "shutdown"
	t.Changed = time.Now()
	t.HasContainer = true
	if state == taskFailed {
		t.Error = "task: non-zero exit (1)"
	}
	next := newTask(w.spec(t.ServiceID), t.Slot, t.NodeID)
	next.State, next.Desired = "ready", "ready"
	next.Changed = next.Created
	w.state.Tasks = append(w.state.Tasks, next)
	return len(w.state.Tasks) - 1
}
