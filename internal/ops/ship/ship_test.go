package ship_test

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/ship"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func hourly(o *ship.Options) { o.Every = time.Hour }

func TestRestartContinuesTheChain(t *testing.T) {
	withRig(t, swarmgen.Options{Autolock: true}, func(t *testing.T, r *rig) {
		r.start().stop()
		base := r.base()
		r.start().stop()
		r.swarm.Secrets("meanwhile", 3)
		r.start()
		r.wantChain(base, 1)
	})
}

func TestOneRequestAnIntervalAndOneAtTheEnd(t *testing.T) {
	withRig(t, swarmgen.Options{}, func(t *testing.T, r *rig) {
		s, base := r.start(hourly), r.base()
		s.store.requests.Store(0)
		r.bulk(5) // a merge is due
		r.awaitRead(s)
		if n, age := s.store.requests.Load(), s.first().Unshipped; n != 0 || age == 0 {
			t.Errorf("%d requests within the interval; unshipped for %v", n, age)
		}
		s.stop()
		if n := s.store.requests.Load(); n != 1 {
			t.Errorf("%d requests at the end", n)
		}
		r.start()
		r.wantChain(base, 1)
	})
}

// The check is a fake, because the rig has no dockerd.
func TestStaleDirectoryStopsShipping(t *testing.T) {
	withRig(t, swarmgen.Options{}, func(t *testing.T, r *rig) {
		var isStale atomic.Bool
		r.options.CheckDir = func(context.Context, string) error {
			if isStale.Load() {
				return host.ErrStaleDir
			}
			return nil
		}
		s := r.start()
		isStale.Store(true)
		time.Sleep(5 * time.Minute)
		if store := s.first(); store.Error != host.ErrStaleDir.Error() || store.Unshipped < 4*time.Minute || s.Check(t.Context()) == nil {
			t.Errorf("the status is %+v", store)
		}
		isStale.Store(false)
		r.awaitShipped(s)
	})
}

func TestIdleOnlyAudits(t *testing.T) {
	withRig(t, swarmgen.Options{}, func(t *testing.T, r *rig) {
		s := r.start()
		s.store.requests.Store(0)
		time.Sleep(50 * time.Second)
		if n := s.store.requests.Load(); n != 0 {
			t.Errorf("%d requests before the first audit", n)
		}
		time.Sleep(10 * time.Minute)
		s.stop()
		// Each audit makes three listings and reads one header. The first also reads the manifest.
		if n, deltas := s.store.requests.Load(), r.deltas(false); n != 10*4+1 || len(deltas) != 1 || r.snapshots.Load() != 1 {
			t.Errorf("%d requests, %d deltas, %d snapshots", n, len(deltas), r.snapshots.Load())
		}
	})
}

func TestReplacedTail(t *testing.T) {
	withRig(t, swarmgen.Options{}, func(t *testing.T, r *rig) {
		s, base, kept := r.start(), r.base(), r.swarm.Index()
		r.swarm.Uncommitted(func() { r.swarm.Secrets("doomed", 5) })
		r.awaitShipped(s)
		r.wantChain(base, 1)
		r.swarm.Overwrite(kept + 1)
		r.swarm.Secrets("instead", 1)
		r.awaitShipped(s)
		r.wantChain(base, 1)
	})
}

func TestMergedDeltasReplaceSmallOnes(t *testing.T) {
	withRig(t, swarmgen.Options{}, func(t *testing.T, r *rig) {
		s, base := r.start(), r.base()
		s.store.requests.Store(0)
		for range 5 {
			r.bulk(1)
			r.awaitShipped(s)
		}
		r.waitFor("a merge", func() bool {
			r.swarm.Secrets(rand.Text(), 1)
			r.awaitShipped(s)
			return len(r.deltas(true)) > 0
		})
		merged, small := r.deltas(true), r.deltas(false)
		if n := int(s.store.requests.Load()); n != len(merged)+len(small)-1 || merged[0].Size < 4<<20 {
			t.Errorf("%d requests for %d small deltas and %v", n, len(small)-1, merged)
		}
		for _, d := range small {
			if d.Last <= merged[0].Last {
				require.NoError(t, r.dir.Delete(t.Context(), d.String()))
			}
		}
		r.wantChain(base, 1)
	})
}

// compact simulates a compaction that drops segments that the shipper has read.
func (r *rig) compact(s running) {
	r.bulk(3)
	r.awaitRead(s)
	r.swarm.Snapshot(0)
	r.swarm.Secrets(rand.Text(), 2)
	r.awaitRead(s)
}

func TestSpoolOutlastsCompactionAndRestart(t *testing.T) {
	withRig(t, swarmgen.Options{}, func(t *testing.T, r *rig) {
		s, base := r.start(), r.base()
		s.store.down.Store(true)
		r.compact(s)
		r.waitFor("the outage is reported", func() bool { return r.spooledBytes() > 2<<20 && strings.Contains(s.first().Error, "injected outage") })
		if store := s.first(); store.Position != nil || store.Unshipped == 0 {
			t.Errorf("what is in the spool counts as shipped: %+v", store)
		}
		s.stop()
		r.start()
		r.wantChain(base, 1)
		if n := r.spooledBytes(); n != 0 {
			t.Errorf("%d bytes stay in the spool", n)
		}
	})
}

// urlHook is a fake that calls a function within each step of the shipper: the status
// needs the URL, and is the last thing that a step computes.
type urlHook struct {
	snapshot.Store
	called func()
}

func (s urlHook) URL() string {
	s.called()
	return s.Store.URL()
}

// A step writes to the spool before it publishes its status. In between, the status must
// still be true: it has the position that the store had before it failed.
func TestSpoolNeverCountsAsShipped(t *testing.T) {
	withRig(t, swarmgen.Options{}, func(t *testing.T, r *rig) {
		var s running
		var seen atomic.Pointer[rpc.ShippingStore]
		s = r.start(func(o *ship.Options) {
			o.Stores[0].Store = urlHook{o.Stores[0].Store, func() {
				if seen.Load() == nil && r.spooledBytes() > 0 {
					seen.Store(new(s.first()))
				}
			}}
		})
		stored := r.swarm.Index()
		s.store.down.Store(true)
		r.bulk(3)
		r.waitFor("the outage is reported", func() bool { return s.first().Error != "" })
		r.swarm.Snapshot(0)
		r.waitFor("the spool is written", func() bool { return seen.Load() != nil })
		during := seen.Load()
		if during.Position == nil || during.Position.Last.Index != stored || during.Unshipped == 0 {
			t.Errorf("during the step: %+v at %+v, want index %d", during, during.Position, stored)
		}
		if after := s.first(); after.Position != nil || after.Unshipped == 0 {
			t.Errorf("after the step: %+v at %+v, want no position", after, after.Position)
		}
	})
}

func TestFullSpoolLeadsToASnapshot(t *testing.T) {
	withRig(t, swarmgen.Options{}, func(t *testing.T, r *rig) {
		s := r.start(func(o *ship.Options) { o.SpoolMax = 1 << 20 })
		s.store.down.Store(true)
		r.compact(s)
		if n := r.spooledBytes(); n > 1<<20 {
			t.Errorf("%d bytes in the spool", n)
		}
		s.store.down.Store(false)
		r.wantNewChain(s)
	})
}

// With a full spool the position is lost, and the shipper must ask the store for it. The
// interval between uploads does not limit these requests.
func TestFailedSearchForThePositionBacksOff(t *testing.T) {
	withRig(t, swarmgen.Options{}, func(t *testing.T, r *rig) {
		s := r.start(func(o *ship.Options) { o.Every, o.SpoolMax = 10*time.Second, 1<<20 })
		s.store.down.Store(true)
		r.bulk(3)
		r.waitFor("an upload fails", func() bool { return s.first().Error != "" })
		s.store.requests.Store(0)
		r.swarm.Snapshot(0)
		time.Sleep(5 * time.Second)
		if n := s.store.requests.Load(); n == 0 || n > 5 {
			t.Errorf("%d requests in 5 s, want 1 to 5", n)
		}
	})
}

func (r *rig) wantNewChain(s running) {
	r.Helper()
	r.awaitShipped(s)
	base := r.base()
	r.swarm.Secrets("after", 2)
	r.awaitShipped(s)
	r.wantChain(base, 2)
}

func TestGapsLeadToASnapshot(t *testing.T) {
	t.Parallel()
	t.Run("the shipper was down", func(t *testing.T) {
		withRig(t, swarmgen.Options{}, func(t *testing.T, r *rig) {
			r.start().stop()
			r.bulk(3)
			r.swarm.Snapshot(0)
			r.swarm.Secrets("later", 1)
			r.wantNewChain(r.launch())
		})
	})
	t.Run("the key of the entries is gone", func(t *testing.T) {
		withRig(t, swarmgen.Options{}, func(t *testing.T, r *rig) {
			r.start().stop()
			r.swarm.Rotate()
			r.swarm.Secrets("later", 1)
			r.saveKey()
			r.wantNewChain(r.launch())
		})
	})
	t.Run("the manager was down", func(t *testing.T) {
		withRig(t, swarmgen.Options{}, func(t *testing.T, r *rig) {
			s := r.start()
			r.swarm.Miss(func() { r.swarm.Secrets("missed", 5) })
			r.swarm.Receive(false)
			r.swarm.Secrets("later", 1)
			r.wantNewChain(s)
		})
	})
}

func TestNoSnapshotWithoutALeader(t *testing.T) {
	withRig(t, swarmgen.Options{}, func(t *testing.T, r *rig) {
		s := r.launch(func(o *ship.Options) {
			o.Leader = func(context.Context) (string, error) { return "", errors.New("no leader") }
		})
		r.waitFor("it reports the gap", func() bool { return strings.Contains(s.first().Error, "no leader") })
		// Without a snapshot, a delta would have no timeline.
		if store := s.first(); r.snapshots.Load() != 0 || len(r.deltas(false)) != 0 || store.Unshipped == 0 || store.Position != nil {
			t.Errorf("%d snapshots; %+v", r.snapshots.Load(), store)
		}
	})
}

func TestStaleUnlockKeyStopsNothing(t *testing.T) {
	withRig(t, swarmgen.Options{Autolock: true}, func(t *testing.T, r *rig) {
		s, base := r.start(), r.base()
		r.swarm.RotateKEK()
		r.swarm.Secrets("later", 2)
		r.awaitShipped(s)
		r.wantChain(base, 1)
		s.stop()
		r.saveKey()
		r.start()
		r.waitFor("a snapshot has the new key", func() bool { return r.snapshots.Load() == 2 })
	})
}

func TestNewKeyOfTheLogWaitsForTheUnlockKey(t *testing.T) {
	withRig(t, swarmgen.Options{}, func(t *testing.T, r *rig) {
		s, base := r.start(), r.base()
		r.swarm.Rotate()
		r.swarm.Secrets("later", 2)
		r.waitFor("the missing key is reported", func() bool { return strings.Contains(s.first().Error, "the log has a new key") })
		r.saveKey()
		r.awaitShipped(s)
		r.waitFor("a snapshot has the new key", func() bool { return r.snapshots.Load() == 2 })
		r.wantChain(base, 2)
	})
}

func TestRemovedManagerLeadsToASnapshot(t *testing.T) {
	withRig(t, swarmgen.Options{}, func(t *testing.T, r *rig) {
		other := r.swarm.Join("m2", "10.0.0.2:2377")
		r.start()
		r.swarm.RemoveMember(other.RaftID)
		r.waitFor("a second snapshot", func() bool { return r.snapshots.Load() == 2 })
	})
}

func TestSuccessorOfARemovedManagerMakesTheSnapshot(t *testing.T) {
	withRig(t, swarmgen.Options{}, func(t *testing.T, r *rig) {
		other := r.swarm.Join("m2", "10.0.0.2:2377")
		r.start().stop()
		var cut atomic.Bool
		leader := r.start(func(o *ship.Options) {
			o.Snapshot = func(context.Context, bool) (string, []string, error) {
				return "", nil, errors.New("no manager any more")
			}
		})
		standby := r.start(standbyOf(leader, &cut))
		r.swarm.RemoveMember(other.RaftID)
		r.awaitRead(leader)
		if leader.first().Position != nil {
			t.Error("the removal counts as recoverable without a snapshot")
		}
		cut.Store(true)
		r.awaitShipped(standby)
		if n := r.snapshots.Load(); n != 2 {
			t.Errorf("%d snapshots", n)
		}
	})
}

func TestTakeoverIsOneRequestWhateverTheInterval(t *testing.T) {
	withRig(t, swarmgen.Options{}, func(t *testing.T, r *rig) {
		var cut atomic.Bool
		leader, base := r.start(hourly), r.base()
		standby := r.start(hourly, standbyOf(leader, &cut))
		r.waitFor("it stands by", func() bool { return !standby.first().Active })
		standby.store.requests.Store(0)
		r.swarm.Secrets("later", 1)
		r.awaitRead(standby)
		cut.Store(true)
		r.awaitShipped(standby)
		if n := standby.store.requests.Load(); n != 1 {
			t.Errorf("%d requests", n)
		}
		r.wantChain(base, 1)
	})
}

func TestStandbyStepsInForALeaderWithoutTheStore(t *testing.T) {
	withRig(t, swarmgen.Options{}, func(t *testing.T, r *rig) {
		leader, base := r.start(), r.base()
		standby := r.start(standbyOf(leader, new(atomic.Bool)))
		leader.store.down.Store(true)
		r.swarm.Secrets("later", 2)
		r.awaitShipped(standby)
		r.wantChain(base, 1)
		leader.store.down.Store(false)
		r.waitFor("it stands by again", func() bool {
			r.swarm.Secrets(rand.Text(), 1)
			return !standby.first().Active
		})
		r.awaitShipped(leader)
		r.wantChain(base, 1)
	})
}

// The same path on another manager is another store, unless it has that manager's mount marker.
func TestStandbyShipsToItsOwnDirectory(t *testing.T) {
	withRig(t, swarmgen.Options{}, func(t *testing.T, r *rig) {
		r.dir.RememberIn(t.TempDir())
		base, far := r.base(), &rpc.ShippingPosition{Leadership: 1 << 20}
		s := r.start(func(o *ship.Options) {
			o.Stores = []ship.Store{{Store: r.dir}}
			o.Leader = func(context.Context) (string, error) { return "another", nil }
			o.Peers = func(context.Context) []rpc.ShippingStatus {
				return []rpc.ShippingStatus{{Leader: true, Leadership: far.Leadership, Stores: []rpc.ShippingStore{{ID: ".swarmdr-store-X", URL: r.dir.URL(), Position: far}}}}
			}
		})
		r.swarm.Secrets("later", 2)
		r.awaitShipped(s)
		r.wantChain(base, 1)
		if !r.dir.HasMountMarker(s.first().ID) {
			t.Error("a manager that shares the directory would not know it")
		}
	})
}

func TestUnavailableStoreDoesNotDelayOthers(t *testing.T) {
	withRig(t, swarmgen.Options{}, func(t *testing.T, r *rig) {
		other := &flakyStore{Store: file.New(t.TempDir())}
		other.down.Store(true)
		s, base := r.start(func(o *ship.Options) { o.Stores = append(o.Stores, ship.Store{Store: other}) }), r.base()
		r.compact(s)
		r.awaitShipped(s)
		r.wantChain(base, 1)
		if s.Status().Stores[1].Unshipped == 0 {
			t.Error("the second store counts as up to date")
		}
	})
}
