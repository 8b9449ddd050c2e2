package lease_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/swarmdr/swarmdr/internal/docker/lease"
)

// turn is one attempt of an actor to hold the lease.
type turn struct {
	after, hold time.Duration
	wait        time.Duration
	dies        bool          // never releases the lease
	stops       bool          // requests a manager's stop
	asks        time.Duration // when that manager confirms
}

func drawTurn(t *rapid.T) turn {
	return turn{
		after: seconds(t, 60, "after"), hold: seconds(t, 90, "hold"), wait: seconds(t, 200, "wait"),
		dies: rapid.Bool().Draw(t, "dies"), stops: rapid.Bool().Draw(t, "stops"), asks: seconds(t, 40, "asks"),
	}
}

func seconds(t *rapid.T, maxSeconds int, what string) time.Duration {
	return time.Duration(rapid.IntRange(0, 10*maxSeconds).Draw(t, what)) * 100 * time.Millisecond
}

// outage is a time without answers for one actor.
type outage struct{ after, lasts time.Duration }

func drawOutage(t *rapid.T) outage {
	return outage{seconds(t, 120, "answers for"), seconds(t, 60, "unreachable for")}
}

// cut is the store of an actor with outages.
type cut struct {
	*memory
	begin   time.Time
	outages []outage
}

func (c *cut) unreachable() bool {
	at := c.begin
	for _, o := range c.outages {
		at = at.Add(o.after)
		if now := time.Now(); !now.Before(at) && now.Before(at.Add(o.lasts)) {
			return true
		}
		at = at.Add(o.lasts)
	}
	return false
}

func (c *cut) ReadLabels(ctx context.Context, name string) (lease.Object, error) {
	if c.unreachable() {
		return lease.Object{}, errFault
	}
	return c.memory.ReadLabels(ctx, name)
}

func (c *cut) UpdateLabels(ctx context.Context, o lease.Object) error {
	if c.unreachable() {
		return errFault
	}
	return c.memory.UpdateLabels(ctx, o)
}

// drawFaults draws a list of faults, which the requests of a run repeat.
func drawFaults(t *rapid.T) func(string) fault {
	one := rapid.SampledFrom([]fault{noFault, noFault, noFault, noFault, noFault, noFault, noFault, dropped, answerLost, late})
	plan := rapid.SliceOfN(one, 1, 60).Draw(t, "faults")
	mu, n := sync.Mutex{}, 0
	return func(string) fault {
		mu.Lock()
		defer mu.Unlock()
		n++
		return plan[n%len(plan)]
	}
}

// fleet is shared by the actors.
type fleet struct {
	store  *memory
	asking sync.WaitGroup

	mu      sync.Mutex
	holder  string
	stopped time.Time // when a manager was last allowed to stop
	by      string
	wrong   []string
}

// take records that owner has the lease. drop records that owner no longer relies on it.
func (f *fleet) take(owner string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.holder != "" {
		f.wrong = append(f.wrong, owner+" and "+f.holder+" hold it at once")
	}
	if f.by != owner && !f.stopped.IsZero() && time.Since(f.stopped) < lease.TTL {
		f.wrong = append(f.wrong, owner+" holds it while a manager stops for "+f.by)
	}
	f.holder = owner
}

func (f *fleet) drop() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.holder = ""
}

// release records a normal end: the stopped manager is up again.
func (f *fleet) release() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.stopped = time.Time{}
}

func (f *fleet) play(ctx context.Context, owner string, turns []turn, outages []outage) {
	store := &cut{f.store, time.Now(), outages}
	for _, turn := range turns {
		time.Sleep(turn.after)
		o := options(owner)
		o.Wait = turn.wait
		l, err := lease.Acquire(ctx, store, o)
		if err != nil {
			continue
		}
		asked := make(chan struct{})
		err = l.Keep(ctx, func(ctx context.Context) error { return f.hold(ctx, l, owner, turn, asked) })
		if turn.dies || err != nil {
			continue
		}
		<-asked
		f.release()
		limited, cancel := context.WithTimeout(ctx, 10*time.Second)
		_ = l.Release(limited) // the lease expires if the release fails
		cancel()
	}
}

func (f *fleet) hold(ctx context.Context, l *lease.Lease, owner string, turn turn, asked chan struct{}) error {
	f.take(owner)
	defer f.drop()
	if turn.stops && l.Raise(ctx, "m2", lease.TTL) == nil {
		f.asking.Go(func() { f.stop(l.Token(), owner, turn.asks, asked) })
	} else {
		close(asked)
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(turn.hold):
		return nil
	}
}

// stop simulates the manager that was asked to stop. It continues if the holder dies, and confirms
// after some time.
func (f *fleet) stop(t lease.Token, owner string, after time.Duration, asked chan struct{}) {
	defer close(asked)
	time.Sleep(after)
	if lease.Confirm(context.Background(), f.store, t, "m2") == nil {
		f.mu.Lock()
		f.stopped, f.by = time.Now(), owner
		f.mu.Unlock()
	}
}

// Even with lost and late requests, two actors never hold the lease at once, and a manager that was
// allowed to stop has a whole TTL to do so.
func TestNeverTwoHolders(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		f := &fleet{store: &memory{takes: time.Duration(rapid.IntRange(0, 40).Draw(rt, "takes")) * 100 * time.Millisecond}}
		f.store.fails(drawFaults(rt))
		turns := rapid.SliceOfN(rapid.SliceOfN(rapid.Custom(drawTurn), 1, 4), 3, 3).Draw(rt, "turns")
		outages := rapid.SliceOfN(rapid.SliceOfN(rapid.Custom(drawOutage), 0, 4), 3, 3).Draw(rt, "outages")
		synctest.Test(t, func(*testing.T) {
			var all sync.WaitGroup
			for i, turns := range turns {
				all.Go(func() { f.play(context.Background(), string(rune('a'+i)), turns, outages[i]) })
			}
			all.Wait()
			f.asking.Wait()
			time.Sleep(lateBy)
		})
		if len(f.wrong) > 0 {
			rt.Fatal(f.wrong)
		}
	})
}

// After the faults end, somebody gets the lease.
func TestTheLeaseIsNeverStuck(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		f := &fleet{store: &memory{fault: drawFaults(rt)}}
		turns := rapid.SliceOfN(rapid.Custom(drawTurn), 1, 4).Draw(rt, "turns")
		var err error
		synctest.Test(t, func(*testing.T) {
			f.play(context.Background(), "a", turns, nil)
			f.store.fails(nil)
			o := options("b")
			o.Wait = 2*lease.TTL + 2*lateBy + 5*time.Second // a confirmation and a late write may renew the lease
			_, err = lease.Acquire(context.Background(), f.store, o)
			f.asking.Wait()
			time.Sleep(lateBy)
		})
		if err != nil {
			rt.Fatal(err)
		}
	})
}
