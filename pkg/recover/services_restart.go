package recover

import (
	"context"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// maxRestarts allows for a task that fails until its registry or its database is back.
const maxRestarts = 3

// restarter gives new tasks to services whose restart policy allows none, or whose slow start is over. It has their
// state by ID.
type restarter map[string]struct {
	since time.Time
	count int
}

// restart reports whether it has updated a service. Swarm needs a moment to create a task itself.
func (all restarter) restart(ctx context.Context, d ServiceEditor, short []workload.Shortfall) (updated bool) {
	for _, f := range short {
		s := all[f.ServiceID]
		switch {
		case f.Replayed:
			updated = d.EditService(ctx, f.ServiceID, (*workload.Service).EndSlowStart) == nil || updated // the next call tries again
		case !f.Abandoned:
			s.since = time.Time{}
		case s.since.IsZero():
			s.since = time.Now()
		case s.count < maxRestarts && time.Since(s.since) > time.Duration(s.count+1)*steadyPeriod:
			s.since = time.Time{}
			s.count = s.count + 1
			updated = d.EditService(ctx, f.ServiceID, func(s *workload.Service) { s.Restarts++ }) == nil || updated // the shortfall is reported otherwise
		}
		all[f.ServiceID] = s
	}
	return updated
}

// allowAgain gives each service maxRestarts further attempts.
func (all restarter) allowAgain() {
	for id, s := range all {
		s.count = 0
		all[id] = s
	}
}

// restartDuring runs restore. Whenever another held service has got its data and runs, it restarts the services that
// have failed and given up, because they may have needed that one.
func restartDuring(ctx context.Context, d ServiceEditor, expected map[string]int, restore func()) {
	restoring, end := context.WithCancel(ctx) // its end must not interrupt an update
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer end()
	watcher.Go(func() {
		restarts := restarter{}
		isBack := map[string]bool{}
		for await.Sleep(restoring, steadyPeriod) == nil {
			swarm, err := d.Workloads(restoring)
			if err != nil { // the last step reports a lasting error
				continue
			}
			model := workload.New(swarm)
			for _, id := range model.RunningAfterRestore() {
				if !isBack[id] {
					restarts.allowAgain()
				}
				isBack[id] = true
			}
			if len(isBack) > 0 {
				restarts.restart(ctx, d, model.FailedShortfalls(expected))
			}
		}
	})
	restore()
}
