package recover

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// poll calls ask until it returns true or an error, or until timeout has passed. If the timeout reaches the
// operator, what must name the host.
func poll(ctx context.Context, timeout time.Duration, what string, ask func() (bool, error)) error {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, ErrTimeout)
	defer cancel()
	var asked error
	err := await.Done(ctx, func() (done bool, err error) {
		done, asked = ask()
		return done, asked
	})
	if err != nil && asked == nil {
		return fmt.Errorf("wait until %s: %w", what, err)
	}
	return err
}

// ignoreTimeout is for a wait after which the caller continues anyway.
func ignoreTimeout(err error) error {
	if errors.Is(err, ErrTimeout) {
		return nil
	}
	return err
}

type stopwatch struct{ since time.Time }

// exceeds reports whether the condition has lasted longer than timeout. now reports whether it
// holds at the moment.
func (s *stopwatch) exceeds(now bool, timeout time.Duration) bool {
	if !now {
		s.since = time.Time{}
		return false
	}
	if s.since.IsZero() {
		s.since = time.Now()
	}
	return time.Since(s.since) > timeout
}
