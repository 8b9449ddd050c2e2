package lease_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/lease"
)

// With no time to wait, Acquire still takes over from a dead holder, and returns
// at once if the holder is alive.
func TestADeadHolderIsWaitedForInAnyCase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &memory{}
		want(t, "raise", acquire(t, m, "a").Raise(t.Context(), "m1", lease.TTLRaised), nil)
		begin := time.Now()
		_, err := lease.Acquire(t.Context(), m, options("b"))
		want(t, "while it lives", err, lease.ErrHeld)
		if took := time.Since(begin); took > time.Second {
			t.Errorf("refused after %v", took)
		}
		time.Sleep(time.Hour)
		begin = time.Now()
		if former := acquire(t, m, "b").Former(); former.Node != "m1" {
			t.Errorf("former %+v", former)
		}
		if took := time.Since(begin); took < lease.TTLRaised || took > lease.TTLRaised+3*time.Second {
			t.Errorf("taken over after %v", took)
		}
	})
}

// A holder whose clock is behind seems to be dead. Acquire waits for it, but
// neither takes its lease nor waits forever.
func TestAHolderWithAClockThatIsBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &memory{}
		acquire(t, m, "a")
		o, err := m.ReadLabels(t.Context(), lease.Name)
		want(t, "read", err, nil)
		o.Labels["renewed"] = time.Now().Add(-time.Hour).Format(time.RFC3339Nano)
		begin := time.Now()
		var renewer sync.WaitGroup
		renewer.Go(func() {
			for time.Since(begin) < 2*lease.TTL {
				want(t, "renew", m.UpdateLabels(t.Context(), o), nil)
				o, _ = m.ReadLabels(t.Context(), lease.Name)
				time.Sleep(lease.TTL / 3)
			}
		})
		synctest.Wait()
		_, err = lease.Acquire(t.Context(), m, options("b"))
		want(t, "acquire", err, lease.ErrHeld)
		if took := time.Since(begin); took < lease.TTL || took > lease.TTL+3*time.Second {
			t.Errorf("given up after %v", took)
		}
		renewer.Wait()
	})
}

// Sleep can end the waiting.
func TestSleepEndsTheWaiting(t *testing.T) {
	m, own, slept := &memory{}, errors.New("own"), 0
	acquire(t, m, "a")
	o := options("b")
	o.Wait = time.Hour
	o.Sleep = func(context.Context, time.Duration) error {
		slept++
		if slept == 3 {
			return own
		}
		return nil
	}
	_, err := lease.Acquire(t.Context(), m, o)
	want(t, "acquire", err, own)
	want(t, "acquire", err, lease.ErrHeld)
}
