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

// OrAbandon returns the result of work, or the cause of ctx if work is still running a second after the end of ctx. It is for
// work that may hang on an unknown mount. Abandoned work goes on, so it must not use the caller's variables.
func OrAbandon[T any](ctx context.Context, work func(context.Context) (T, error)) (none T, _ error) {
	var result T
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = work(ctx)
		done <- err
	}()
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return result, err
	case <-time.After(time.Second):
		return none, context.Cause(ctx)
	}
}
