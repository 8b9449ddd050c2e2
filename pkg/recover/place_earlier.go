package recover

import (
	"context"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/swarm/data"
)

// holdForEarlierPlan holds the services that had data on a lost worker, if adoptEarlier has added the step that replaces it.
// That plan has taken the data for present, so the tasks would start on empty volumes as soon as the new host joins.
func (p *placer) holdForEarlierPlan(ctx context.Context, workerID string) error {
	services := p.plan().Services
	if services == nil || !services.Unchosen {
		return nil
	}
	d, err := p.view.members().editor(ctx)
	if err != nil {
		return err
	}
	swarm, err := d.Workloads(ctx)
	if err != nil {
		return err
	}

	isOnWorker := func(h workload.Home) bool { return h.NodeID == workerID }
	hasData := func(h workload.Home) bool { return !isOnWorker(h) && !h.Awaited }
	for _, g := range workload.New(swarm).Guards(hasData, true) {
		if !slices.ContainsFunc(g.Missing, isOnWorker) {
			continue
		}
		services.Guards = slices.DeleteFunc(services.Guards, func(old workload.Guard) bool { return old.ServiceID == g.ServiceID })
		services.Guards = append(services.Guards, g)
		p.late = append(p.late, workerID)
		if err := p.journal.save(); err != nil {
			return err
		}
		if err := data.Hold(ctx, d, g, func() error { return d.EditService(ctx, g.ServiceID, g.Apply) }); err != nil {
			return err
		}
	}
	return nil
}
