package backup

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

func TestAHeldLeaseBeginsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeSwarm("m1 m2 m3*")
		other, err := lease.Acquire(t.Context(), f, lease.Options{Owner: "m3", Host: "m3"})
		wantError(t, err, nil)
		_, err = f.roll(t, f.options())
		wantError(t, err, lease.ErrHeld)
		wantError(t, other.Check(t.Context()), nil)
		if len(f.asked) > 0 {
			t.Errorf("asked %v", f.asked)
		}
	})
}

func TestALostLeaseEndsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeSwarm("m1 m2 m3*")
		f.backup["m2"] = func(ctx context.Context) (rpc.BackupResult, error) {
			f.mu.Lock()
			f.object.Labels = map[string]string{"owner": "m3", "nonce": "other", "ttl": "30s"}
			f.mu.Unlock()
			<-ctx.Done()
			return rpc.BackupResult{}, ctx.Err()
		}
		r, err := f.roll(t, f.options())
		wantError(t, err, lease.ErrLost)
		wantStates(t, r, "m1=done m2=failed m3=waiting")
		if f.holder().Nonce != "other" || !r.Managers[1].Up {
			t.Errorf("holder %v, m2 %+v", f.holder(), r.Managers[1])
		}
	})
}

// The dockerd that a dead holder had stopped must be up first.
func TestTheManagerOfADeadHolderIsWaitedFor(t *testing.T) {
	for _, comes := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeSwarm("m1 m2 m3 m4! m5*")
			dead, err := lease.Acquire(t.Context(), f, lease.Options{Owner: "m3", Host: "m3"})
			wantError(t, err, nil)
			wantError(t, dead.Raise(t.Context(), "m4", lease.TTL), nil)
			if comes {
				time.AfterFunc(time.Minute, func() { f.set("m4", func(v *quorum.Voter) { v.Reach = quorum.Reachable }) })
			}
			o := f.options()
			o.Lease.Wait = time.Hour
			begin := time.Now()
			r, err := f.roll(t, o)
			if comes {
				wantStates(t, r, "m1=done m2=done m3=done m4=done m5=done")
			} else {
				wantError(t, err, ErrNotUp)
			}
			if comes && time.Since(begin) < time.Minute || !comes && len(f.asked) > 0 {
				t.Errorf("asked %v after %v", f.asked, time.Since(begin))
			}
		})
	}
}

// If a manager was removed while its dockerd was down, the backup does not wait for it.
func TestARemovedManagerOfADeadHolderIsNotWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeSwarm("m1 m2 m3! m4*")
		dead, err := lease.Acquire(t.Context(), f, lease.Options{Owner: "m4", Host: "m4"})
		wantError(t, err, nil)
		wantError(t, dead.Raise(t.Context(), "m3", lease.TTL), nil)
		f.remove("m3")
		o := f.options()
		o.Lease.Wait = time.Hour
		r, err := f.roll(t, o)
		wantError(t, err, nil)
		wantStates(t, r, "m1=done m2=done m4=done")
	})
}
