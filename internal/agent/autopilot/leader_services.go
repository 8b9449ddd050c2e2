package autopilot

import (
	"context"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

const (
	servicesTimeout = time.Minute
	// While a step waits, the services are read again after servicesAgeFactor times as long as
	// reading them took, within these bounds. That limits the load on the leader of a large swarm.
	servicesAgeFactor = 20
	minServicesAge    = 30 * time.Second
	maxServicesAge    = 5 * time.Minute
)

// services is the result of reading the services.
type services struct {
	model   *workload.Model
	err     error
	expires time.Time
}

// lazyWorkloads returns membership.View.Workloads for one decision.
func (p *Pilot) lazyWorkloads(ctx context.Context) func() (*workload.Model, error) {
	last := p.services
	p.services = nil
	return func() (*workload.Model, error) {
		p.services = last
		if last == nil || time.Now().After(last.expires) {
			p.services = p.readServices(ctx, last != nil && last.err != nil)
		}
		return p.services.model, p.services.err
	}
}

func (p *Pilot) readServices(ctx context.Context, hasFailedBefore bool) *services {
	ctx, cancel := context.WithTimeout(ctx, servicesTimeout)
	defer cancel()
	began := time.Now()
	swarm, err := p.o.Engine.Workloads(ctx)
	age := min(max(servicesAgeFactor*time.Since(began), minServicesAge), maxServicesAge)
	if err != nil && !hasFailedBefore { // it may only have waited for an election
		age = minServicesAge
	}
	return &services{workload.New(swarm), err, time.Now().Add(age)}
}
