package recover

import (
	"context"
	"fmt"
	"slices"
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
