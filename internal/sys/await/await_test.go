package await_test

import (
	"context"
	"errors"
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
