package recover

import (
	"context"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/swarm/data"
)

// adoptEarlier continues a journal of a release that replaced workers and restored data after its last step,
// and that chose the backups only then.
func (r *run) adoptEarlier(ctx context.Context) error {
	j := r.journal
	p := r.plan()
	e := &p.Evidence
	e.queryWorkers(ctx, r.o.Gather.Workers)
	if i := slices.IndexFunc(e.NewWorkers, func(w Manager) bool { return w.NodeID == "" }); i >= 0 {
		return fmt.Errorf("%s: %w", e.NewWorkers[i].Name, ErrUnknownWorker)
	}
	for i := range e.NewWorkers {
		e.NewWorkers[i].Status.NodeID = "" // that release may have joined it
	}
	p.Mapping = p.mapping()
	if !j.Finished.IsZero() && len(j.Problems)+len(e.NewWorkers) == 0 {
		return nil
	}
	for _, h := range p.Mapping {
		if h.Worker {
			p.Steps = append(p.Steps, h.replaceStep())
		}
	}
	if p.Services != nil && r.o.Gather.Data != nil {
		p.Services.Unchosen = true
		if len(e.NewWorkers) > 0 {
			p.Steps = append(p.Steps, findDataStep)
		}
		p.Steps = append(p.Steps, restoreDataStep, servicesStep)
	}
	return nil
}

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
