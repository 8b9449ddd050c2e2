package health

import (
	"context"
	"errors"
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

// DrainAdvisor finds out which managers can be drained, and caches the answer between checks.
type DrainAdvisor struct {
	askedAt time.Time
	// The answer is valid for this number of workers, and of tasks on each manager.
	workers int
	tasks   map[string]int
	answer  map[string]int
}

// movable returns quorum.View.Movable. It lists tasks only if a drain could be advised.
func (a *DrainAdvisor) movable(ctx context.Context, e Engine, voters []quorum.Voter, workers int, tasks map[string]int) map[string]int {
	if workers != a.workers || !maps.Equal(tasks, a.tasks) || time.Since(a.askedAt) >= maxAdviceAge {
		a.workers, a.tasks, a.answer = workers, tasks, nil
	}
	busy := slices.ContainsFunc(voters, func(v quorum.Voter) bool { return tasks[v.ID] > 0 && v.Availability != workload.Drain })
	if a.answer != nil || !busy || workers == 0 || workers > maxAdviceWorkers || time.Since(a.askedAt) < minAdviceInterval {
		return a.answer
	}
	a.askedAt = time.Now()
	if swarm, err := e.Workloads(ctx); err != nil {
		slog.Debug("cannot determine which managers can be drained", "err", err)
	} else {
		a.answer = workload.New(swarm).Movable()
	}
	return a.answer
}

// errNoAPI spares a request that would only time out.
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

// Services summarizes the services of the swarm whose check returned q.
func Services(ctx context.Context, h *host.Host, q Quorum) (workload.Summary, error) {
	if q.Source != "api" {
		return workload.Summary{}, errNoAPI
	}
	client, err := h.Engine()
	if err != nil {
		return workload.Summary{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, servicesTimeout)
	defer cancel()
	swarm, err := client.Workloads(ctx)
	if err != nil {
		return workload.Summary{}, err
	}
	return workload.New(swarm).Summary(), nil
}
