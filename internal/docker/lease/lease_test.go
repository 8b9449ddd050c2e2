package lease_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/lease"
)

func options(owner string) lease.Options {
	return lease.Options{Owner: owner, Host: "host-" + owner, Purpose: "a test"}
}

func acquire(t *testing.T, m *memory, owner string) *lease.Lease {
	t.Helper()
	l, err := lease.Acquire(t.Context(), m, options(owner))
	if err != nil {
		t.Fatalf("%s: %v", owner, err)
	}
	return l
}

func want(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}

func TestAcquireReportsTheHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &memory{takes: 4 * time.Millisecond}
		first := acquire(t, m, "a")
		_, err := lease.Acquire(t.Context(), m, options("b"))
		want(t, "second", err, lease.ErrHeld)
		held := (*lease.HeldError)(nil)
		if !errors.As(err, &held) || held.Holder.Owner != "a" || held.Holder.Since.IsZero() {
			t.Errorf("holder %+v", held)
		}
		if text := "held by host-a for a test since 2000-01-01T00:00:00Z"; !strings.Contains(err.Error(), text) {
			t.Errorf("%q does not contain %q", err, text)
		}
		want(t, "release", first.Release(t.Context()), nil)
		if former := acquire(t, m, "b").Former(); !former.Free() {
			t.Errorf("taken over from %v, but it was free", former)
		}
	})
}

func TestAtTheSameInstantOneWins(t *testing.T) {
	for _, before := range []string{"none", "free"} {
		t.Run(before, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := &memory{takes: 10 * time.Millisecond}
				if before == "free" {
					want(t, "release", acquire(t, m, "x").Release(t.Context()), nil)
				}
				errs := make([]error, 5)
				var all sync.WaitGroup
				for i := range errs {
					all.Go(func() { _, errs[i] = lease.Acquire(t.Context(), m, options(string(rune('a'+i)))) })
				}
				all.Wait()
				won := 0
				for _, err := range errs {
					if err == nil {
						won++
						continue
					}
					want(t, "loser", err, lease.ErrHeld)
				}
				if won != 1 {
					t.Errorf("%d won: %v", won, errs)
				}
			})
		})
	}
}

// The waiter checks each second, so it may be one second late, and is never
// early.
func TestDeadHolderIsReplacedAfterItsTTL(t *testing.T) {
	for _, raised := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			m := &memory{takes: 10 * time.Millisecond}
			ttl, first := lease.TTL, acquire(t, m, "a")
			if raised {
				ttl = lease.TTLRaised
				want(t, "raise", first.Raise(t.Context(), "m2", ttl), nil)
			}
			died := time.Now()
			o := options("b")
			o.Wait = time.Hour
			second, err := lease.Acquire(t.Context(), m, o)
			want(t, "acquire", err, nil)
			if took := time.Since(died); took < ttl || took > ttl+3*time.Second {
				t.Errorf("taken over after %v, want %v", took, ttl)
			}
			if former := second.Former(); former.Owner != "a" || raised && former.Node != "m2" {
				t.Errorf("former %+v", former)
			}
			want(t, "renew", first.Renew(t.Context()), lease.ErrLost)
			want(t, "check", first.Check(t.Context()), lease.ErrLost)
		})
	}
}

func TestRunningHolderKeepsTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &memory{takes: 10 * time.Millisecond}
		first := acquire(t, m, "a")
		err := first.Keep(t.Context(), func(ctx context.Context) error {
			o, reports := options("b"), 0
			o.Wait, o.Waiting = 10*time.Minute, func(error) { reports++ }
			_, err := lease.Acquire(ctx, m, o)
			want(t, "waiter", err, lease.ErrHeld)
			if reports != 1 {
				t.Errorf("reported %d times", reports)
			}
			return first.Check(ctx)
		})
		want(t, "keep", err, nil)
	})
}

// A process that starts late cannot determine how long the lease has been unchanged.
func TestTheTimeCountsFromTheFirstLook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &memory{}
		acquire(t, m, "a")
		time.Sleep(time.Hour)
		begin := time.Now()
		acquire(t, m, "b")
		if took := time.Since(begin); took < lease.TTL {
			t.Errorf("taken over after %v", took)
		}
	})
}

func TestClocksAnHourApart(t *testing.T) {
	for _, skew := range []time.Duration{-time.Hour, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			m := &memory{}
			first := acquire(t, m, "a")
			skewed := &skewed{m, skew}
			o := options("b")
			o.Wait = 5 * time.Minute
			err := first.Keep(t.Context(), func(ctx context.Context) error {
				_, err := lease.Acquire(ctx, skewed, o)
				want(t, "while it is renewed", err, lease.ErrHeld)
				return nil
			})
			want(t, "keep", err, nil)
			begin := time.Now()
			_, err = lease.Acquire(t.Context(), skewed, o)
			want(t, "after its death", err, nil)
			if took := time.Since(begin); took < lease.TTL || took > lease.TTL+2*time.Second {
				t.Errorf("taken over after %v", took)
			}
		})
	}
}

// skewed shifts the times that the other side wrote.
type skewed struct {
	*memory
	by time.Duration
}

func (s *skewed) ReadLabels(ctx context.Context, name string) (lease.Object, error) {
	o, err := s.memory.ReadLabels(ctx, name)
	for _, label := range []string{"renewed", "since"} {
		if at, bad := time.Parse(time.RFC3339Nano, o.Labels[label]); bad == nil {
			o.Labels[label] = at.Add(s.by).Format(time.RFC3339Nano)
		}
	}
	return o, err
}

func TestALostAnswerIsNoLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &memory{}
		lose := func(request string) { m.fails(once(request, answerLost)) }
		lose("create")
		l := acquire(t, m, "a")
		lose("update")
		want(t, "renew", l.Renew(t.Context()), nil)
		lose("update")
		want(t, "raise", l.Raise(t.Context(), "m2", lease.TTLRaised), nil)
		if h := m.holder(); h.Node != "m2" || h.TTL != lease.TTLRaised {
			t.Errorf("holder %+v", h)
		}
		lose("update")
		want(t, "lower", l.Lower(t.Context(), lease.TTL), nil)
		lose("update")
		want(t, "release", l.Release(t.Context()), nil)
		if h := m.holder(); !h.Free() {
			t.Errorf("after the release %v", h)
		}
		lose("update")
		acquire(t, m, "b")
		if h := m.holder(); h.Owner != "b" {
			t.Errorf("holder %v", h)
		}
	})
}

func once(request string, f fault) func(string) fault {
	done := false
	return func(name string) fault {
		if done || name != request {
			return noFault
		}
		done = true
		return f
	}
}

func TestReleaseLeavesAnothersAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &memory{}
		first := acquire(t, m, "a")
		o := options("b")
		o.Gone = func(h lease.Holder) bool { return h.Owner == "a" }
		if _, err := lease.Acquire(t.Context(), m, o); err != nil {
			t.Fatal(err)
		}
		before := m.version()
		want(t, "release", first.Release(t.Context()), nil)
		if after := m.version(); after != before || m.holder().Owner != "b" {
			t.Errorf("version %d, was %d, holder %v", after, before, m.holder())
		}
		m.remove(lease.Name)
		want(t, "release of none", first.Release(t.Context()), nil)
		want(t, "check of none", first.Check(t.Context()), lease.ErrLost)
	})
}

// A restarted leader reports no lease until the next election.
func TestLeaseMissingDuringAnElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &memory{}
		l, err := lease.Acquire(t.Context(), m, lease.Options{Owner: "a", TTL: lease.TTLRaised})
		want(t, "acquire", err, nil)
		stored := m.objects[lease.Name]
		m.remove(lease.Name)
		time.AfterFunc(20*time.Second, func() {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.objects[lease.Name] = stored
		})
		want(t, "renew", l.Renew(t.Context()), nil)
		m.remove(lease.Name)
		want(t, "renew after a removal", l.Renew(t.Context()), lease.ErrLost)
	})
}
