package require

import (
	"errors"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// Eventually calls try until it returns nil. It fails the test after tier.Timeout.
func Eventually(t testing.TB, what string, try func() error) {
	t.Helper()
	poll(t, 50*time.Millisecond, 50*time.Millisecond, what, try)
}

// Until is Eventually for a condition that has no error to report.
func Until(t testing.TB, what string, ok func() bool) {
	t.Helper()
	Poll(t, time.Millisecond, 100*time.Millisecond, what, ok)
}

// Poll is Until with an interval between the calls that grows from first to last.
func Poll(t testing.TB, first, last time.Duration, what string, ok func() bool) {
	t.Helper()
	poll(t, first, last, what, func() error {
		if ok() {
			return nil
		}
		return errors.New("the condition is false")
	})
}

// poll ignores the context of the test, so that it also works in a cleanup.
func poll(t testing.TB, first, last time.Duration, what string, try func() error) {
	t.Helper()
	deadline := time.Now().Add(tier.Timeout)
	for interval := first; ; interval = min(interval*5/4, last) {
		err := try()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s: not within %v: %v", what, tier.Timeout, err)
		}
		time.Sleep(interval)
	}
}
