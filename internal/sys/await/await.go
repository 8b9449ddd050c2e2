// Package await waits for a condition or for some time, but never longer than a context
// allows.
package await

import (
	"context"
	"time"
)

// Interval is the time between two calls of check in Done.
const Interval = 50 * time.Millisecond

// Done is Until with the default Interval.
func Done(ctx context.Context, check func() (bool, error)) error {
	return Until(ctx, Interval, check)
}

// Until calls check immediately, and then after each interval, until check returns true or an error.
// If ctx is done first, Until returns the cause of ctx.
func Until(ctx context.Context, interval time.Duration, check func() (bool, error)) error {
	for {
		done, err := check()
		if done || err != nil {
			return err
		}
		if err := Sleep(ctx, interval); err != nil {
			return err
		}
	}
}

// Sleep returns nil after d, or the cause of ctx if ctx is done first.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}
