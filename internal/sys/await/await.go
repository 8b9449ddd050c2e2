// Package await waits for a condition or for some time, but never longer than a context
// allows.
package await

import (
	"context"
	"time"
)

// Interval is the time between two calls of ask in Done.
const Interval = 50 * time.Millisecond

// Done calls ask until it returns true or an error. When ctx ends first, Done returns its
// cause.
func Done(ctx context.Context, ask func() (bool, error)) error {
	for {
		done, err := ask()
		if done || err != nil {
			return err
		}
		if err := Sleep(ctx, Interval); err != nil {
			return err
		}
	}
}

// Sleep returns nil after d, or the cause of ctx when that ends first.
func Sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-timer.C:
		return nil
	}
}
