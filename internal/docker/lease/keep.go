package lease

import (
	"context"
	"errors"
	"sync"

	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// Keep renews the lease while work runs, three times per TTL. If the lease is
// lost, it cancels the context of work with the cause ErrLost, and returns an
// error with ErrLost. After Keep returns, nothing renews the lease.
func (l *Lease) Keep(ctx context.Context, work func(context.Context) error) error {
	working, cancel := context.WithCancelCause(ctx)
	var renewer sync.WaitGroup
	renewer.Go(func() {
		if err := l.renewUntil(working); err != nil {
			cancel(err)
		}
	})
	err := work(working)
	cancel(nil)
	renewer.Wait()
	if cause := context.Cause(working); errors.Is(cause, ErrLost) && !errors.Is(err, ErrLost) {
		return errors.Join(cause, err)
	}
	return err
}

// renewUntil returns nil when ctx is done.
func (l *Lease) renewUntil(ctx context.Context) error {
	for await.Sleep(ctx, l.every) == nil {
		if err := l.Renew(ctx); err != nil && ctx.Err() == nil {
			return err
		}
	}
	return nil
}
