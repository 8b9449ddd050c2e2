package volumetest

import (
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// EndTasks replaces the running task of a service with three that have ended so.
func (w *World) EndTasks(service, state string) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	i := slices.IndexFunc(w.State.Tasks, func(t workload.Task) bool { return t.ServiceID == service && t.State == "running" })
	task := w.State.Tasks[i]
	w.Nodes[task.NodeID].Stop(task.ID)
	w.State.Tasks = slices.Delete(w.State.Tasks, i, i+1)

	task.State = state
	task.Desired = "shutdown"
	task.Error = "it has ended"
	for range 3 {
		task.ID += "+"
		task.Created = time.Now()
		task.Changed = task.Created
		w.State.Tasks = append(w.State.Tasks, task)
	}
}

// AgeTask gives a service the restart condition on-failure, and a task that has been running for some time.
func (w *World) AgeTask(service string, age time.Duration) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.State.Services[slices.IndexFunc(w.State.Services, func(s workload.Service) bool { return s.ID == service })].OneShot = true
	task := &w.State.Tasks[slices.IndexFunc(w.State.Tasks, func(t workload.Task) bool { return t.ServiceID == service && t.State == "running" })]
	task.Created = time.Now().Add(-age)
	task.Changed = task.Created
	w.hasClock = true
}

// FinishTask lets the task of a service exit with 0 a minute ago, after it has run for some time. Its restart policy allows no further
// task, which the simulated scheduler ignores at the next change.
func (w *World) FinishTask(service string, ran time.Duration) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	i := slices.IndexFunc(w.State.Services, func(s workload.Service) bool { return s.ID == service })
	w.State.Services[i].OneShot = true

	task := &w.State.Tasks[slices.IndexFunc(w.State.Tasks, func(t workload.Task) bool { return t.ServiceID == service && t.State == "running" })]
	w.Nodes[task.NodeID].Stop(task.ID)
	task.State = TaskComplete
	task.Desired = "shutdown"
	task.Changed = time.Now().Add(-time.Minute)
	task.Created = task.Changed.Add(-ran)
	w.hasClock = true
}

const (
	TaskComplete = "complete"
	TaskFailed   = "failed"
	// failureInterval is the restart delay after a failed task. The delay after a completed task outlasts each test.
	failureInterval = 300 * time.Millisecond
)

// TaskExit makes the tasks of a service end as soon as they start. The next task waits on the same node.
type TaskExit struct {
	State string
	// The tasks that were created before Since keep running.
	Since time.Time
}

func (w *World) SetExit(service string, exit TaskExit) {
	w.Change(func() {
		if w.exits == nil {
			w.exits = map[string]TaskExit{}
		}
		w.exits[service] = exit
	})
}

// fillsSlot is true for a task that runs, or waits for its restart delay.
func fillsSlot(t workload.Task) bool { return t.State == "running" || t.State == "ready" }

func (w *World) hasExited(t workload.Task) bool { return t.State == w.exits[t.ServiceID].State }

// applyExits ends the tasks that are due. The caller holds the mutex.
func (w *World) applyExits() {
	for i, t := range slices.Clone(w.State.Tasks) {
		exit, found := w.exits[t.ServiceID]
		switch {
		case !found, !fillsSlot(t), t.Created.Before(exit.Since):
		case t.State == "running" && exit.State == TaskFailed:
			for range 3 { // it keeps failing at once
				i = w.endTask(i, TaskFailed)
			}
		case t.State == "running", exit.State == TaskFailed && time.Since(t.Created) > failureInterval:
			w.endTask(i, exit.State)
		}
	}
}

// endTask takes the index of a task, and returns the index of its successor.
func (w *World) endTask(i int, state string) int {
	t := &w.State.Tasks[i]
	w.Nodes[t.NodeID].Stop(t.ID)
	t.State, t.Desired = state, "shutdown"
	t.Changed = time.Now()
	t.HasContainer = true
	if state == TaskFailed {
		t.Error = "task: non-zero exit (1)"
	}
	next := newTask(w.Spec(t.ServiceID), t.Slot, t.NodeID)
	next.State, next.Desired = "ready", "ready"
	next.Changed = next.Created
	w.State.Tasks = append(w.State.Tasks, next)
	return len(w.State.Tasks) - 1
}
