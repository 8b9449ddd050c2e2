package recover

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// failingSwarm has a service whose first tasks each wait five seconds, and fail after three more.
func failingSwarm(created time.Time, failures int) workload.Swarm {
	s := workload.Swarm{
		Nodes: []workload.Node{{ID: "n1", Ready: true}}, Services: []workload.Service{{ID: "db", Name: "db", Replicas: 1}}, Read: time.Now(),
	}
	for i := 0; i <= failures && !created.After(s.Read); i++ {
		task := workload.Task{ID: fmt.Sprint(i), ServiceID: "db", Slot: 1, NodeID: "n1", State: "ready", Desired: "running", Created: created}
		started := created.Add(5 * time.Second)
		created = started.Add(3 * time.Second)
		if i < failures && !created.After(s.Read) {
			task.State = "failed"
			task.Error = "task: non-zero exit (1)"
			task.Changed = created
		} else if !started.After(s.Read) {
			task.State = "running"
			task.Changed = started
		}
		s.Tasks = append(s.Tasks, task)
	}
	return s
}

func TestWaitForFailingTasks(t *testing.T) {
	watched := serviceWait{timeout: time.Hour, probation: 16 * time.Second, skipsFailing: true}
	plain := serviceWait{timeout: time.Hour}
	for name, c := range map[string]struct {
		wait            serviceWait
		failures, short int
		age, limit      time.Duration
	}{
		"healthy":       {wait: plain, age: 5 * time.Second, limit: 4 * time.Second},
		"fails already": {wait: plain, failures: 100, age: 29 * time.Second, short: 1, limit: 125 * time.Second},
		"has failed":    {wait: plain, failures: 4, age: 29 * time.Second, limit: 30 * time.Second},
		"fails again":   {wait: watched, failures: 100, short: 1, limit: 26 * time.Second},
		"is repaired":   {wait: watched, limit: 24 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			begun := time.Now()
			_, short, err := awaitServices(t.Context(), nil, c.wait, map[string]int{"db": 1}, func(context.Context) (workload.Swarm, error) {
				return failingSwarm(begun.Add(-c.age), c.failures), nil
			})
			require.NoError(t, err)
			if took := time.Since(begun); len(short) != c.short || took > c.limit {
				t.Errorf("%s: got %v after %s, want %d within %s", name, short, took, c.short, c.limit)
			}
		})
	}
}

// Swarm needs some time to replace a failed task, and a list of the tasks can fall into that gap.
func TestWaitOutlastsTheGapBetweenFailingTasks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		_, short, err := awaitServices(t.Context(), nil, serviceWait{timeout: time.Hour}, map[string]int{"db": 1},
			func(context.Context) (workload.Swarm, error) {
				s := failingSwarm(begun.Add(-29*time.Second), 8)
				s.Tasks = slices.DeleteFunc(s.Tasks, func(task workload.Task) bool { return time.Since(task.Created) < time.Second })
				return s, nil
			})
		require.NoError(t, err)
		if len(short) > 0 {
			t.Errorf("the wait has ended after %s with %+v", time.Since(begun), short)
		}
	})
}
