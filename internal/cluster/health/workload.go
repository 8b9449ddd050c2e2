package health

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// The model needs a list of all tasks, which is too costly for every check.
const (
	maxAdviceWorkers  = 50
	minAdviceInterval = time.Minute
	maxAdviceAge      = 5 * time.Minute

	stopImpactTimeout = 2 * time.Second
	servicesTimeout   = 5 * time.Second
)

// DrainAdvisor finds out which managers can be drained, and what a stop of this manager would do
// to the services. It caches the answers between checks.
type DrainAdvisor struct {
	askedAt time.Time
	// The answers are valid for this number of workers, and of tasks on each manager.
	workers int
	tasks   map[string]int
	movable map[string]int
	stop    *workload.Impact
}

// advise returns quorum.View.Movable and Quorum.StopImpact. It lists tasks only if a drain could
// be advised, or if this manager runs tasks and the quorum could survive its stop.
func (a *DrainAdvisor) advise(ctx context.Context, e Engine, voters []quorum.Voter, self string, workers int, tasks map[string]int) (map[string]int, *workload.Impact) {
	if workers != a.workers || !maps.Equal(tasks, a.tasks) || time.Since(a.askedAt) >= maxAdviceAge {
		a.workers = workers
		a.tasks = tasks
		a.movable = nil
		a.stop = nil
	}
	busy := func(v quorum.Voter) bool { return tasks[v.ID] > 0 && v.Availability != workload.Drain }
	selfBusy := slices.ContainsFunc(voters, func(v quorum.Voter) bool { return v.ID == self && busy(v) })
	needed := (workers > 0 && slices.ContainsFunc(voters, busy)) || (selfBusy && len(voters) > 2)
	if needed && a.movable == nil && workers <= maxAdviceWorkers && time.Since(a.askedAt) >= minAdviceInterval {
		a.askedAt = time.Now()
		if swarm, err := e.Workloads(ctx); err != nil {
			slog.Debug("cannot determine which managers can be drained", "err", err)
		} else {
			model := workload.New(swarm)
			stop := model.If(workload.Stop(self))
			a.movable = model.Movable()
			a.stop = &stop
		}
	}
	switch {
	case self == "":
		return a.movable, nil
	case !selfBusy:
		return a.movable, &workload.Impact{}
	}
	return a.movable, a.stop
}

// StopCaveat qualifies SafeToStop. It completes a sentence stating that the manager can be stopped
// safely. It is empty if the stop is known to harm no service.
func (q Quorum) StopCaveat() string {
	name := "NODE"
	if i := slices.IndexFunc(q.Managers, func(m Member) bool { return m.Self }); i >= 0 {
		name = cmp.Or(q.Managers[i].Hostname, q.Managers[i].NodeID)
	}
	command := "`swarmdr services --if-stopped " + name + "`"
	if q.StopImpact == nil {
		return " for the quorum, but its services were not checked: run " + command
	}
	var harmed []string
	for _, a := range slices.Concat(q.StopImpact.Separated, q.StopImpact.Stranded) {
		if !slices.Contains(harmed, a.Service) {
			harmed = append(harmed, a.Service)
		}
	}
	if len(harmed) == 0 {
		return ""
	}
	if len(harmed) > 1 {
		harmed[0] += fmt.Sprintf(" and %d more", len(harmed)-1)
	}
	return " for the quorum, but not for service " + harmed[0] + ": see " + command
}

// errNoAPI is returned instead of sending a request that would only time out.
var errNoAPI = errors.New("the swarm's API does not answer")

// StopImpact returns what a stop of this manager would do to the services.
func (c *Collector) StopImpact(ctx context.Context, q Quorum) (workload.Impact, error) {
	if q.Source != "api" {
		return workload.Impact{}, errNoAPI
	}
	self := slices.IndexFunc(q.Managers, func(m Member) bool { return m.Self })
	if self < 0 {
		return workload.Impact{}, errors.New("this node is not among the managers")
	}
	if q.Managers[self].Availability == workload.Drain { // its tasks have moved already
		return workload.Impact{}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, stopImpactTimeout)
	defer cancel()
	swarm, err := c.client.Workloads(ctx)
	if err != nil {
		return workload.Impact{}, err
	}
	return workload.New(swarm).If(workload.Stop(q.Managers[self].NodeID)), nil
}

// Services returns the model of the swarm whose check returned q.
func Services(ctx context.Context, h *host.Host, q Quorum) (*workload.Model, error) {
	if q.Source != "api" {
		return nil, errNoAPI
	}
	client, err := h.Engine()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, servicesTimeout)
	defer cancel()
	swarm, err := client.Workloads(ctx)
	if err != nil {
		return nil, err
	}
	return workload.New(swarm), nil
}
