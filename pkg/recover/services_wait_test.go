package recover

import (
	"context"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestWaitForATaskThatStartsLate(t *testing.T) {
	for name, c := range map[string]struct {
		cycle     []string // its state in each second
		startsAt  time.Duration
		isAwaited bool
	}{
		"it waits for the old task":           {[]string{"ready"}, 63 * time.Second, true},
		"it exits until its database answers": {[]string{"preparing", "ready", "ready", "ready", "failed"}, 100 * time.Second, true},
		"it keeps exiting":                    {[]string{"ready", "failed"}, startingTimeout + stalledTimeout, false},
		"it gets no container":                {[]string{"preparing", "rejected"}, 2 * stalledTimeout, false},
	} {
		bubble(t, name, func(t *testing.T) {
			f := schedulerWith("m1", "m1")
			begin := time.Now()
			_, short, err := awaitServices(t.Context(), nil, serviceWait{timeout: time.Hour, skipsBlocked: true}, map[string]int{"id-db": 1}, func(context.Context) (workload.Swarm, error) {
				f.Tasks[0].State, f.Tasks[0].Desired = c.cycle[int(time.Since(begin).Seconds())%len(c.cycle)], "ready"
				if time.Since(begin) > c.startsAt {
					f.Tasks[0].State, f.Tasks[0].Desired = "running", "running"
				}
				return f.Swarm, nil
			})
			if err != nil || (len(short) == 0) != c.isAwaited {
				t.Errorf("after %v: %+v, %v", time.Since(begin), short, err)
			}
		})
	}
}

func TestWaitFinishesAnInterruptedUpdate(t *testing.T) {
	bubble(t, "the service is not held", func(t *testing.T) {
		d := fakeEditor{schedulerWith("m1", "m1"), "m1"}
		d.f.service("db").Labels = map[string]string{workload.UpdateConfigLabel: "null"}
		_, _, err := awaitServices(t.Context(), d, serviceWait{timeout: time.Minute, skipsBlocked: true}, nil, d.Workloads)
		require.NoError(t, err)
		if d.f.steps == 0 {
			t.Error("the service was not updated")
		}
	})
}
