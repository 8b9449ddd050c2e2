package lease

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// retryInterval is the pause before a failed write is repeated.
const retryInterval = 500 * time.Millisecond

// Renew extends the lease by its TTL. All methods that write retry during
// elections and after lost answers. When the lease may have expired, they return
// ErrLost.
func (l *Lease) Renew(ctx context.Context) error {
	return l.put(ctx, func(*Holder) {})
}

// Raise announces the manager to be stopped and sets a new TTL. If it succeeds,
// the lease was still held. Without it Confirm refuses on that manager.
func (l *Lease) Raise(ctx context.Context, node string, ttl time.Duration) error {
	return l.put(ctx, func(h *Holder) { h.Node, h.TTL = node, ttl })
}

// Lower undoes Raise once the manager is up again.
func (l *Lease) Lower(ctx context.Context, ttl time.Duration) error {
	return l.put(ctx, func(h *Holder) { h.Node, h.TTL = "", ttl })
}

// WriteBarrier renews the lease and returns an index of the raft log. All writes that
// the swarm acknowledged before the call are at or below it.
func (l *Lease) WriteBarrier(ctx context.Context) (index uint64, err error) {
	if err := l.Renew(ctx); err != nil {
		return 0, err
	}
	if err := l.lock(ctx); err != nil {
		return 0, err
	}
	defer l.unlock()
	o, err := l.read(ctx)
	return o.Version, err
}

// Check reports whether the lease is still held. It writes nothing.
func (l *Lease) Check(ctx context.Context) error {
	if err := l.lock(ctx); err != nil {
		return err
	}
	defer l.unlock()
	if !time.Now().Before(l.deadline()) {
		return fmt.Errorf("%w: it was not renewed in time", ErrLost)
	}
	_, err := l.read(ctx)
	return err
}

// Release frees the lease. If it was lost or removed, Release does nothing.
func (l *Lease) Release(ctx context.Context) error {
	if err := l.lock(ctx); err != nil {
		return err
	}
	defer l.unlock()
	err := l.retry(ctx, func(ctx context.Context) error {
		return l.swap(ctx, map[string]string{labelRenewed: stamp(time.Now())})
	})
	if errors.Is(err, ErrLost) {
		return nil
	}
	return err
}

func (l *Lease) put(ctx context.Context, change func(*Holder)) error {
	if err := l.lock(ctx); err != nil {
		return err
	}
	defer l.unlock()
	limited, cancel := context.WithDeadline(ctx, l.deadline())
	defer cancel()
	next := l.held
	change(&next)
	var begin time.Time
	err := l.retry(limited, func(ctx context.Context) error {
		begin = time.Now()
		next.Renewed = begin
		return l.swap(ctx, next.labels())
	})
	if err == nil {
		l.held = next
		l.extend(begin, next.TTL)
		return nil
	}
	if limited.Err() != nil && ctx.Err() == nil {
		return fmt.Errorf("%w: it could not be renewed in time: %w", ErrLost, err)
	}
	return err
}

// retry repeats try until it succeeds, the lease is lost, or ctx is done. Then it returns the last
// error that ctx did not cause.
func (l *Lease) retry(ctx context.Context, try func(context.Context) error) error {
	var last error
	for {
		err := try(ctx)
		if err == nil || errors.Is(err, ErrLost) {
			return err
		}
		if ctx.Err() != nil {
			return cmp.Or(last, err)
		}
		last = err
		_ = await.Sleep(ctx, retryInterval) // the loop ends with ctx
	}
}

// swap writes once. A conflict does not mean that the lease is lost: a manager
// that confirms it also writes, and so did a try whose answer was lost.
func (l *Lease) swap(ctx context.Context, labels map[string]string) error {
	o, err := l.read(ctx)
	if err != nil {
		return err
	}
	o.Labels = labels
	err = l.store.UpdateLabels(ctx, o)
	if err == nil {
		l.seen = o.Version + 1
	}
	return err
}
