package lease_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/lease"
)

// If the swarm accepts no more writes, the work is canceled before another process can take the lease.
func TestKeepEndsTheWorkBeforeTheLeaseDoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &memory{}
		l := acquire(t, m, "a")
		begin := time.Now()
		m.fails(func(string) fault { return dropped })
		err := l.Keep(t.Context(), func(ctx context.Context) error {
			<-ctx.Done()
			want(t, "cause", context.Cause(ctx), lease.ErrLost)
			return ctx.Err()
		})
		want(t, "keep", err, lease.ErrLost)
		want(t, "the swarm's error", err, errFault)
		if took := time.Since(begin); took >= lease.TTL || took < lease.TTL/2 {
			t.Errorf("given up after %v of %v", took, lease.TTL)
		}
	})
}

// An election takes less time than the lease lasts.
func TestKeepOutlastsAnElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &memory{}
		l := acquire(t, m, "a")
		err := l.Keep(t.Context(), func(ctx context.Context) error {
			time.Sleep(time.Second)
			m.fails(func(string) fault { return dropped })
			time.Sleep(15 * time.Second)
			m.fails(nil)
			time.Sleep(time.Minute)
			return ctx.Err()
		})
		want(t, "keep", err, nil)
	})
}

func TestARaisedLeaseOutlastsAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &memory{}
		l := acquire(t, m, "a")
		err := l.Keep(t.Context(), func(ctx context.Context) error {
			want(t, "raise", l.Raise(ctx, "m1", lease.TTLRaised), nil)
			m.fails(func(string) fault { return dropped })
			time.Sleep(4 * time.Minute)
			m.fails(nil)
			want(t, "lower", l.Lower(ctx, lease.TTL), nil)
			return ctx.Err()
		})
		want(t, "keep", err, nil)
	})
}

func TestKeepReturnsWhatTheWorkReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, own := &memory{}, errors.New("own")
		l := acquire(t, m, "a")
		want(t, "keep", l.Keep(t.Context(), func(context.Context) error { return own }), own)
		before := m.version()
		time.Sleep(time.Hour)
		if m.version() != before {
			t.Error("it is renewed after Keep returned")
		}
	})
}

func TestConfirm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &memory{}
		want(t, "without a lease", lease.Confirm(t.Context(), m, lease.Token{Owner: "a", Nonce: "n"}, "m2"), lease.ErrLost)
		l := acquire(t, m, "a")
		want(t, "of no manager", lease.Confirm(t.Context(), m, l.Token(), "m2"), lease.ErrLost)
		want(t, "raise", l.Raise(t.Context(), "m2", lease.TTLRaised), nil)
		want(t, "of another manager", lease.Confirm(t.Context(), m, l.Token(), "m3"), lease.ErrLost)
		other := l.Token()
		other.Nonce = "of-yesterday"
		want(t, "of an older lease", lease.Confirm(t.Context(), m, other, "m2"), lease.ErrLost)
		want(t, "valid", lease.Confirm(t.Context(), m, l.Token(), "m2"), nil)
		if h := m.holder(); h.TTL != lease.TTLRaised || h.Owner != "a" {
			t.Errorf("holder %+v", h)
		}
		want(t, "renewed by its holder too", l.Renew(t.Context()), nil)
		want(t, "lower", l.Lower(t.Context(), lease.TTL), nil)
		want(t, "too late", lease.Confirm(t.Context(), m, l.Token(), "m2"), lease.ErrLost)
	})
}

// If the holder dies after requesting a manager's stop, that manager still has a whole TTL.
func TestConfirmHoldsOffTheSuccessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &memory{}
		l := acquire(t, m, "a")
		want(t, "raise", l.Raise(t.Context(), "m2", lease.TTL), nil)
		confirmed := make(chan time.Time, 1)
		go func() {
			time.Sleep(lease.TTL - 500*time.Millisecond)
			want(t, "confirm", lease.Confirm(t.Context(), m, l.Token(), "m2"), nil)
			confirmed <- time.Now()
		}()
		o := options("b")
		o.Wait = time.Hour
		second, err := lease.Acquire(t.Context(), m, o)
		want(t, "acquire", err, nil)
		if since := time.Since(<-confirmed); since < lease.TTL {
			t.Errorf("taken over %v after it was confirmed", since)
		}
		if second.Former().Node != "m2" {
			t.Errorf("former %+v", second.Former())
		}
	})
}

// A deposed leader that does not know it yet still answers reads.
func TestAnOldAnswerIsNoLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &memory{}
		want(t, "release", acquire(t, m, "x").Release(t.Context()), nil)
		old := &deposed{memory: m, was: m.objects[lease.Name]}
		l, err := lease.Acquire(t.Context(), old, options("a"))
		want(t, "acquire", err, nil)
		old.stale = 3
		want(t, "renew", l.Renew(t.Context()), nil)
	})
}

type deposed struct {
	*memory
	was   lease.Object
	stale int
}

func (d *deposed) ReadLabels(ctx context.Context, name string) (lease.Object, error) {
	if d.stale > 0 {
		d.stale--
		return d.was, nil
	}
	return d.memory.ReadLabels(ctx, name)
}

func TestMarkIsAboveWhatWasWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &memory{commit: 40}
		l := acquire(t, m, "a")
		m.commit += 10
		index, err := l.WriteBarrier(t.Context())
		want(t, "mark", err, nil)
		if index < 51 {
			t.Errorf("mark %d, written up to 51", index)
		}
	})
}

func TestToken(t *testing.T) {
	token := lease.Token{Owner: "node", Nonce: "nonce"}
	if got, err := lease.ParseToken(token.String()); got != token || err != nil {
		t.Errorf("%v, %v", got, err)
	}
	for _, bad := range []string{"", "a", ":", "a:", ":b", "a:b:c"} {
		if got, err := lease.ParseToken(bad); err == nil {
			t.Errorf("%q is %v", bad, got)
		}
	}
}

// Labels written by a person or a newer version never count as a free lease.
func TestStrangeLabelsAreHeldForLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &memory{}
		want(t, "create", m.CreateLabels(t.Context(), lease.Name, map[string]string{"nonce": "x", "ttl": "forever", "renewed": "?"}), nil)
		begin := time.Now()
		o := options("a")
		o.Wait = time.Hour
		_, err := lease.Acquire(t.Context(), m, o)
		want(t, "acquire", err, nil)
		if took := time.Since(begin); took < lease.TTLRaised {
			t.Errorf("taken over after %v", took)
		}
	})
}
