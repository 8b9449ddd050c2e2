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

// keepRunningWorkers finds the named hosts that still are their workers. Without a quorum, nobody could know that before.
func (e *Evidence) keepRunningWorkers() {
	if e.Serving != nil || e.Rewind != nil {
		return
	}
	for _, w := range e.NewWorkers {
		if w.NodeID != "" && w.Status.NodeID == w.NodeID && w.Shares == nil {
			e.RunningWorkers = append(e.RunningWorkers, w)
		}
	}
	e.NewWorkers = slices.DeleteFunc(e.NewWorkers, func(w Manager) bool { return e.KeepsWorker(w.NodeID) })
}

// KeepsWorker reports whether one of the RunningWorkers has this name or node ID.
func (e *Evidence) KeepsWorker(name string) bool {
	return slices.ContainsFunc(e.RunningWorkers, func(w Manager) bool { return w.Name == name || w.NodeID == name })
}

// compareAndRedirect redirects the workers before the managers join, because the swarm soon replaces the tasks of
// an absent worker. The end of the run reports those that have not connected.
func (r *run) compareAndRedirect(ctx context.Context) error {
	if err := r.dir.compare(ctx); err != nil {
		return err
	}
	p := r.plan()
	redirector, ok := r.o.Overlay.(WorkerRedirector)
	if !ok || !p.moved() {
		return nil
	}
	workers := p.Evidence.RunningWorkers
	errs := make([]error, len(workers))
	var wg sync.WaitGroup
	for i, w := range workers {
		r.o.Progress("redirecting worker " + w.Name + " to " + p.Address + ", which may take a minute")
		wg.Go(func() { errs[i] = redirector.RedirectWorker(ctx, w.Name, []string{p.Address}) })
	}
	wg.Wait()
	for i, w := range workers {
		if errs[i] != nil {
			r.o.Progress(fmt.Sprintf("warning: redirect worker %s: %v", w.Name, errs[i]))
		} else if err := r.noteRedirected(w.NodeID); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// noteConnectedWorkers takes the nodes and the result of excuseWorkers.
func (r *run) noteConnectedWorkers(nodes []workload.Node, excused []string) error {
	if r.plan().serves() || !r.plan().moved() {
		return nil
	}
	var ids []string
	for _, n := range nodes {
		if !n.Manager && n.Ready && !slices.Contains(excused, n.ID) {
			ids = append(ids, n.ID)
		}
	}
	return r.noteRedirected(ids...)
}

func (r *run) noteRedirected(ids ...string) error {
	all := slices.Concat(r.journal.Redirected, ids)
	slices.Sort(all)
	r.journal.Redirected = slices.Compact(all)
	return r.journal.save()
}
