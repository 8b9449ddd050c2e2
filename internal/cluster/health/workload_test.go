package health_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// listingAPI is a fake that counts the lists of all tasks, and can let them time out.
type listingAPI struct {
	api
	mounts []workload.Mount // of the service on n1
	slow   bool
	lists  int
}

func (a *listingAPI) Workloads(ctx context.Context) (workload.Swarm, error) {
	a.lists++
	if a.slow {
		<-ctx.Done()
	}
	return workload.Swarm{
		Nodes: []workload.Node{
			{ID: "n1", Manager: true, Ready: true, Availability: workload.Active},
			{ID: "w1", Ready: true, Availability: workload.Active},
		},
		Services: []workload.Service{{ID: "s", Name: "s", Image: "app@sha256:1", Replicas: 1, Mounts: a.mounts}},
		Tasks:    []workload.Task{{ServiceID: "s", NodeID: "n1", State: "running", Desired: "running"}},
	}, ctx.Err()
}

func TestDrainAdvice(t *testing.T) {
	const drain, unknown, none = "drain it", "--if-drained m1", ""
	a := &listingAPI{api: api{view: quorum.View{Voters: three(t), LeaderKnown: true, Workers: 1}}}
	volume := []workload.Mount{{Type: workload.Volume, Source: "db"}}
	synctest.Test(t, func(t *testing.T) {
		o := health.Options{Engine: a, Advisor: &health.DrainAdvisor{}}
		for _, step := range []struct {
			name   string
			after  time.Duration
			change func()
			advice string
			lists  int
		}{
			{"no tasks on managers", 0, func() {}, none, 0},
			{"a stateless task", 0, func() { a.tasks = map[string]int{"n1": 1} }, drain, 1},
			{"cached", 30 * time.Second, func() {}, drain, 0},
			{"another task so soon", 0, func() { a.tasks = map[string]int{"n1": 2} }, unknown, 0},
			{"a task with data", time.Minute, func() { a.mounts = volume }, none, 1},
			{"cached for longer", 4 * time.Minute, func() { a.mounts = nil }, none, 0},
			{"expired", time.Minute, func() {}, drain, 1},
			{"a timeout", time.Hour, func() { a.slow = true }, unknown, 1},
			{"no retry at once", 0, func() { a.slow = false }, unknown, 0},
			{"a retry", time.Minute, func() {}, drain, 1},
			{"a large swarm", time.Hour, func() { a.view.Workers = 2000 }, unknown, 0},
			{"no workers", time.Hour, func() { a.view.Workers = 0 }, none, 0},
			{"drained", time.Hour, func() { a.view.Workers, a.view.Voters[0].Availability = 1, "drain" }, "still runs", 0},
		} {
			time.Sleep(step.after)
			step.change()
			a.lists = 0
			begin, advice := time.Now(), ""
			for _, f := range check(t, o).Quorum.Findings {
				if f.Code == quorum.CodeTasks {
					advice += f.Text
				}
			}
			if !strings.Contains(advice, step.advice) || step.advice == none && advice != none || a.lists != step.lists {
				t.Errorf("%s: %q after %d lists, want %q after %d", step.name, advice, a.lists, step.advice, step.lists)
			}
			if took := time.Since(begin); took > health.DefaultTimeout {
				t.Errorf("%s: the check took %v", step.name, took)
			}
		}
	})
}
