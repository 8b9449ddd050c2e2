package lease_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/lease"
)

func TestWithKeepsTheLeaseAndReleasesItAfterCancellation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &memory{takes: time.Millisecond}
		ctx, cancel := context.WithCancel(t.Context())
		err := lease.With(ctx, m, options("a"), func(ctx context.Context, l *lease.Lease) error {
			time.Sleep(3*lease.TTL + time.Second)
			want(t, "check", l.Check(ctx), nil)
			cancel()
			return ctx.Err()
		})
		want(t, "with", err, context.Canceled)
		if h := m.holder(); !h.Free() {
			t.Errorf("the lease is %s", h)
		}
	})
}

func TestWithDoesNotWorkWithoutTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &memory{}
		other := acquire(t, m, "b")
		err := lease.With(t.Context(), m, options("a"), func(context.Context, *lease.Lease) error {
			t.Error("work was called")
			return nil
		})
		want(t, "with", err, lease.ErrHeld)
		want(t, "the other holder", other.Check(t.Context()), nil)
	})
}

func TestWithReportsAFailedRelease(t *testing.T) {
	run := func(t *testing.T, releaseFailed func(error), result error) error {
		m, o := &memory{}, options("a")
		o.ReleaseFailed = releaseFailed
		return lease.With(t.Context(), m, o, func(context.Context, *lease.Lease) error {
			m.fails(func(string) fault { return dropped })
			return result
		})
	}
	synctest.Test(t, func(t *testing.T) {
		errWork, begin := errors.New("work"), time.Now()
		err := run(t, nil, errWork)
		want(t, "work", err, errWork)
		want(t, "release", err, errFault)
		if took := time.Since(begin); took != 10*time.Second {
			t.Errorf("the release gave up after %v", took)
		}
		var reported error
		want(t, "with ReleaseFailed", run(t, func(err error) { reported = err }, nil), nil)
		want(t, "reported", reported, errFault)
	})
}
