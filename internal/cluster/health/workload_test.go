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

// listingAPI is a fake that counts the requests to list all tasks, and can make them time out.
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
	const drain, unknown, none = "Drain m1", "--if-drained m1", ""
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
			{"no workers", time.Hour, func() { a.view.Workers = 0 }, none, 1}, // for the impact of a stop
			{"no workers, and idle here", time.Hour, func() { a.tasks = map[string]int{"n2": 1} }, none, 0},
			{"drained", time.Hour, func() { a.view.Workers, a.tasks, a.view.Voters[0].Availability = 1, map[string]int{"n1": 2}, "drain" }, "still runs", 0},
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

// The verdict on a stop includes the services, even in a swarm without workers.
func TestStopCaveat(t *testing.T) {
	voters := three(t)
	for _, c := range []struct {
		name, want string
		api        listingAPI
		workers    int
		tasks      int
	}{
		{name: "no tasks", api: listingAPI{slow: true}},
		{name: "a stateless task", tasks: 1},
		{
			name: "a task with data", tasks: 1, api: listingAPI{mounts: []workload.Mount{{Type: workload.Volume, Source: "db"}}},
			want: " for the quorum, but not for service s: see `swarmdr services --if-stopped m1`",
		},
		{name: "a large swarm", tasks: 1, workers: 2000, want: " for the quorum, but its services were not checked: run `swarmdr services --if-stopped m1`"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c.api.view, c.api.tasks = quorum.View{Voters: voters, LeaderKnown: true, Workers: c.workers}, map[string]int{"n1": c.tasks}
			q := check(t, health.Options{Engine: &c.api, Advisor: &health.DrainAdvisor{}, Known: health.Members{Self: "n1"}}).Quorum
			if got := q.StopCaveat(); got != c.want {
				t.Errorf("%s: got %q, want %q", c.name, got, c.want)
			}
		})
	}
}
