package await_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/await"
)

func TestDone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin, asked, fault := time.Now(), 0, errors.New("fault")
		err := await.Done(t.Context(), func() (bool, error) {
			asked++
			return asked == 5, nil
		})
		if err != nil || asked != 5 || time.Since(begin) != 4*await.Interval {
			t.Errorf("%v after %d calls and %v", err, asked, time.Since(begin))
		}
		if err := await.Done(t.Context(), func() (bool, error) { return false, fault }); !errors.Is(err, fault) {
			t.Errorf("got %v", err)
		}
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Minute, fault)
		defer cancel()
		if err := await.Done(ctx, func() (bool, error) { return false, nil }); !errors.Is(err, fault) {
			t.Errorf("got %v", err)
		}
		if err := await.Sleep(ctx, time.Hour); !errors.Is(err, fault) {
			t.Errorf("got %v", err)
		}
	})
}

func TestUntil(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cause := errors.New("cause")
		ctx, cancel := context.WithTimeoutCause(t.Context(), 150*time.Second, cause)
		defer cancel()
		begin := time.Now()
		var calls []time.Duration
		err := await.Until(ctx, time.Minute, func() (bool, error) {
			calls = append(calls, time.Since(begin))
			return false, nil
		})
		if want := []time.Duration{0, time.Minute, 2 * time.Minute}; !errors.Is(err, cause) || !slices.Equal(calls, want) {
			t.Errorf("got %v after calls at %v, want the cause after calls at %v", err, calls, want)
		}
		if err := await.Until(ctx, time.Minute, func() (bool, error) { return true, nil }); err != nil {
			t.Errorf("a condition that already holds must win over an ended context: got %v", err)
		}
	})
}
