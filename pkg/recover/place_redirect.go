package recover

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// WorkerRedirector is an optional interface of an Overlay. Without it, the operator redirects all workers.
type WorkerRedirector interface {
	// RedirectWorker runs [RedirectWorker] on the host of one of GatherOptions.Workers. It is called concurrently.
	RedirectWorker(ctx context.Context, name string, managers []string) error
}

// compareAndRedirect redirects the workers before the managers join, because the swarm soon replaces the tasks of
// an absent worker. The end of the run reports those that have not connected.
func (p *placer) compareAndRedirect(ctx context.Context) error {
	if err := p.dir.compare(ctx); err != nil {
		return err
	}
	plan := p.plan()
	redirector, ok := p.o.Overlay.(WorkerRedirector)
	if !ok || !plan.moved() {
		return nil
	}
	workers := plan.Evidence.RunningWorkers
	errs := make([]error, len(workers))
	var wg sync.WaitGroup
	for i, w := range workers {
		p.o.Progress("redirecting worker " + w.Name + " to " + plan.Address + ", which may take a minute")
		wg.Go(func() { errs[i] = redirector.RedirectWorker(ctx, w.Name, []string{plan.Address}) })
	}
	wg.Wait()
	for i, w := range workers {
		if errs[i] != nil {
			p.o.Progress(fmt.Sprintf("warning: redirect worker %s: %v", w.Name, errs[i]))
		} else if err := p.noteRedirected(w.NodeID); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// noteConnectedWorkers takes the nodes and the result of excuseWorkers.
func (p *placer) noteConnectedWorkers(nodes []workload.Node, excused []string) error {
	if p.plan().serves() || !p.plan().moved() {
		return nil
	}
	var ids []string
	for _, n := range nodes {
		if !n.Manager && n.Ready && !slices.Contains(excused, n.ID) {
			ids = append(ids, n.ID)
		}
	}
	return p.noteRedirected(ids...)
}

func (p *placer) noteRedirected(ids ...string) error {
	all := slices.Concat(p.journal.Redirected, ids)
	slices.Sort(all)
	p.journal.Redirected = slices.Compact(all)
	return p.journal.save()
}
