package durability_test

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// ledgerKinds are the kinds of objects that the writers create. Each writer uses its own manager, one
// call at a time.
var ledgerKinds = []raftlog.Kind{raftlog.KindSecret, raftlog.KindConfig, raftlog.KindService}

const (
	ledgerKeep    = 8               // objects that each writer keeps per round
	ledgerTimeout = 2 * time.Second // per call, since calls hang without a quorum
	ledgerPause   = 20 * time.Millisecond
)

// writers starts writers that run until they are stopped, even if calls fail.
func (r *ledgerRun) writers() (stop func()) {
	r.Helper()
	ctx, cancel := context.WithCancel(r.Context())
	var wg sync.WaitGroup
	for i, kind := range ledgerKinds {
		w := &writer{
			Client: r.Client(fmt.Sprintf("m%d", (r.round+i)%3+1)), ledger: r.ledger,
			kind: kind, name: fmt.Sprintf("%s-%d", kind, r.round), data: []byte(e2e.Canary), keep: ledgerKeep,
		}
		w.bind()
		wg.Go(func() { w.paced(ctx) })
	}
	return func() {
		cancel()
		wg.Wait()
	}
}

// paced is like run, for a swarm that is about to fail.
func (w *writer) paced(ctx context.Context) {
	defer w.Close()
	var live []string
	for i := 0; ctx.Err() == nil; i++ {
		if id := w.life(ctx, fmt.Sprintf("%s-%d", w.name, i)); id != "" {
			live = append(live, id)
		}
		if len(live) > w.keep {
			w.ledger.removing(live[0])
			w.ledger.removed(ctx, live[0], limited(ctx, func(ctx context.Context) error { return w.remove(ctx, live[0]) }))
			live = live[1:]
		}
		time.Sleep(ledgerPause)
	}
}

// life makes an object and gives it turn 1; it returns its ID once the object
// is acknowledged.
func (w *writer) life(ctx context.Context, name string) (id string) {
	notes := swarm.Annotations{Name: name, Labels: map[string]string{turnLabel: "0"}}
	err := limited(ctx, func(ctx context.Context) (err error) {
		id, err = w.create(ctx, notes)
		return err
	})
	w.ledger.created(ctx, w.kind, id, err)
	if err != nil {
		return ""
	}
	notes.Labels = map[string]string{turnLabel: "1"}
	w.ledger.updated(ctx, id, 1, limited(ctx, func(ctx context.Context) error { return w.update(ctx, id, notes) }))
	return id
}

func limited(ctx context.Context, call func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, ledgerTimeout)
	defer cancel()
	return call(ctx)
}
