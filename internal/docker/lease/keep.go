package lease

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/await"
)

const closeTimeout = 10 * time.Second

// With acquires the lease, keeps it while work runs, and releases it, even if ctx
// is done. If the lease cannot be acquired, With returns the error of [Acquire]
// and does not call work. Otherwise it returns the error of [Lease.Keep], joined
// with any error of the release unless [Options].ReleaseFailed is set.
func With(ctx context.Context, s Store, o Options, work func(context.Context, *Lease) error) error {
	l, err := Acquire(ctx, s, o)
	if err != nil {
		return err
	}
	err = l.Keep(ctx, func(ctx context.Context) error { return work(ctx, l) })
	if releaseErr := l.Close(ctx); releaseErr != nil {
		if o.ReleaseFailed == nil {
			return errors.Join(err, fmt.Errorf("release the lease: %w", releaseErr))
		}
		o.ReleaseFailed(releaseErr)
	}
	return err
}

// Close releases the lease even if ctx is done, for a holder that cannot use
// [With]. It tries for up to 10 s. After an error the lease expires by itself.
func (l *Lease) Close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	return l.Release(ctx)
}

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
	for await.Sleep(ctx, l.renewInterval) == nil {
		if err := l.Renew(ctx); err != nil && ctx.Err() == nil {
			return err
		}
	}
	return nil
}
