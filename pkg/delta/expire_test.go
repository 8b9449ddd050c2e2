package delta_test

import (
	"context"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot/snapshottest"
)

// lockedStore is an in-memory store, so that its locks expire in virtual time. It counts requests.
type lockedStore struct {
	*snapshottest.Mem
	requests, mergedReads atomic.Int64
}

func (s *lockedStore) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	s.requests.Add(1)
	if strings.Contains(name, "/merged/") {
		s.mergedReads.Add(1)
	}
	return s.Mem.Get(ctx, name)
}

func (s *lockedStore) Delete(ctx context.Context, name string) error {
	s.requests.Add(1)
	return s.Mem.Delete(ctx, name)
}

func (s *lockedStore) LockedUntil(ctx context.Context, name string) (time.Time, error) {
	s.requests.Add(1)
	return s.Mem.LockedUntil(ctx, name)
}

type lockRig struct {
	*rig
	store  *lockedStore
	merger *delta.Sealer
}

func newLockRig(t *testing.T) *lockRig {
	r := &lockRig{rig: newRig(t), store: &lockedStore{Mem: snapshottest.NewMem()}}
	r.Store, r.merger = r.store, r.sealer
	return r
}

// upload stores n small deltas after an index, one each second, and a merged one for each ten.
func (r *lockRig) upload(after, n int, lockFor time.Duration) {
	log := make([]delta.Entry, n+1)
	for i := range log {
		log[i] = delta.Entry{Index: uint64(after + i), Term: 1, Data: []byte("x"), Time: at('a')}
	}
	for i := 1; i <= n; i++ {
		name := r.Put(r.sealer, delta.Batch{Prev: delta.PointOf(log[i-1]), Entries: log[i : i+1], Leadership: 1})
		require.NoError(r.t, r.store.Lock(r.t.Context(), name.String(), time.Now().Add(lockFor)))
		time.Sleep(time.Second)
		if i%10 == 0 {
			r.Put(r.merger, delta.Batch{Prev: delta.PointOf(log[i-10]), Entries: log[i-9 : i+1], Leadership: 1, Merged: true})
		}
	}
}

// expire also checks the counts against the store.
func (r *lockRig) expire(trusted ...string) delta.Expired {
	r.t.Helper()
	before, _ := r.stored()
	plan := delta.NewPlan(before, nil, time.Hour, at('z'))
	r.store.requests.Store(0)
	r.store.mergedReads.Store(0)
	done, err := delta.Expire(r.t.Context(), r.store, plan, trusted)
	require.NoError(r.t, err)
	if after, _ := r.stored(); done.Removed != len(before)-len(after) || plan.Stay+done.Locked+done.Spared+done.Deferred != len(after) {
		r.t.Fatalf("%+v, but %d of %d deltas are left and the plan keeps %d", done, len(after), len(before), plan.Stay)
	}
	return done
}

func TestExpireRequestsDoNotGrowWithLockedDeltas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newLockRig(t)
		for after := 1; after < 400; after += 200 {
			r.upload(after, 200, time.Hour)
			for _, trusted := range [][]string{nil, {r.Verifier}} {
				done := r.expire(trusted...)
				if requests, reads := r.store.requests.Load(), r.store.mergedReads.Load(); requests > 17 || reads > 0 || done.Locked != int(requests) {
					t.Errorf("%d requests, %d merged deltas read: %+v", requests, reads, done)
				}
			}
		}
		time.Sleep(time.Hour - 301*time.Second)
		if done := r.expire(); done.Removed != 100 || done.Locked > 32 || r.store.mergedReads.Load() != 10 {
			t.Errorf("after 100 locks have expired: %+v, %d merged deltas read", done, r.store.mergedReads.Load())
		}
		time.Sleep(time.Hour)
		if done := r.expire(); done != (delta.Expired{Removed: 300}) {
			t.Errorf("after all locks have expired: %+v", done)
		}
	})
}

// A copy from another store uploads old deltas after newer ones.
func TestExpireGoesInTheOrderOfUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newLockRig(t)
		r.upload(151, 10, time.Hour)
		r.upload(1, 150, time.Hour)
		r.upload(161, 150, time.Hour)
		time.Sleep(time.Hour - 310*time.Second)
		if done := r.expire(); done.Removed != 1 {
			t.Errorf("%+v", done)
		}
	})
}

func TestExpireFindsDeltasBehindLongerLocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const year = 365 * 24 * time.Hour
		r := newLockRig(t)
		r.upload(1, 200, year)
		r.upload(201, 50, 0)
		r.upload(251, 150, year)
		if done := r.expire(); done.Removed != 50 {
			t.Errorf("a long series must go in one run: %+v", done)
		}
		r.upload(401, 10, 0)
		r.upload(411, 300, year)
		for runs := 1; r.expire().Removed != 10; runs++ {
			time.Sleep(time.Hour)
			if runs == 100 {
				t.Fatal("no sample has found a short series")
			}
		}
	})
}

func TestExpireStopsAtLockedDeltasOfAnotherSigner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newLockRig(t)
		r.merger = newRig(t).sealer
		r.upload(1, 200, time.Hour)
		time.Sleep(time.Hour - 156*time.Second)
		if done := r.expire(); done.Spared != 45 || done.Locked > 32 {
			t.Errorf("%+v", done)
		}
	})
}
