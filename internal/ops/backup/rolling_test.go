package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

func TestFollowersFirstTheLeaderLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeSwarm("m1 m2* m3")
		r, err := f.roll(t, f.options())
		wantError(t, err, nil)
		wantStates(t, r, "m1=done m3=done m2=done")
		for i, want := range []time.Duration{lease.TTLRaised, lease.TTL, lease.TTLRaised} { // its own manager, a follower, the leader
			if h := f.held[i]; h.TTL != want || h.Node != f.asked[i] {
				t.Errorf("when %s was asked: ttl %v for %q", f.asked[i], h.TTL, h.Node)
			}
		}
		for _, m := range r.Managers {
			if m.Snapshot != "snapshot-of-"+m.NodeID || !m.Up || m.Down != 2*time.Second || m.Took < m.Down {
				t.Errorf("%+v", m)
			}
		}
	})
}

func TestALeaderThatIsNewComesLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeSwarm("m1 m2 m3*")
		f.backup["m1"] = func(context.Context) (rpc.BackupResult, error) {
			f.set("m3", func(v *quorum.Voter) { v.Leader = false })
			f.set("m2", func(v *quorum.Voter) { v.Leader = true })
			return rpc.BackupResult{}, nil
		}
		_, err := f.roll(t, f.options())
		wantError(t, err, nil)
		if want := []string{"m1", "m3", "m2"}; !slices.Equal(f.asked, want) {
			t.Errorf("asked %v, want %v", f.asked, want)
		}
	})
}

func TestHowManyMayBeDown(t *testing.T) {
	for _, c := range []struct {
		swarm, states string
		err           error
	}{
		{"m1*", "m1=waiting", ErrUnsafe},
		{"m1* m2", "m2=waiting m1=waiting", ErrUnsafe},
		{"m1* m2 m3!", "m2=waiting m3=unreachable m1=waiting", ErrUnsafe},
		{"m1* m2 m3 m4", "m2=done m3=done m4=done m1=done", nil},
		{"m1* m2 m3 m4!", "m2=waiting m3=waiting m4=unreachable m1=waiting", ErrUnsafe},
		{"m1* m2! m3 m4 m5", "m2=unreachable m3=done m4=done m5=done m1=done", ErrIncomplete},
		{"m1* m2! m3! m4 m5", "m2=unreachable m3=unreachable m4=waiting m5=waiting m1=waiting", ErrUnsafe},
		{"m1 m2 m3", "m1=waiting m2=waiting m3=waiting", ErrUnsafe},
	} {
		t.Run(c.swarm, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeSwarm(c.swarm)
				r, err := f.roll(t, f.options())
				wantError(t, err, c.err)
				wantStates(t, r, c.states)
				if errors.Is(err, ErrUnsafe) && len(f.asked) > 0 {
					t.Errorf("refused, but asked %v", f.asked)
				}
			})
		})
	}
}

func TestHotStopsNothingAndNeedsNoMargin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeSwarm("m1* m2 m3!")
		o := f.options()
		o.Mode = "hot"
		r, err := f.roll(t, o)
		wantError(t, err, ErrIncomplete)
		wantStates(t, r, "m2=done m3=unreachable m1=done")
		if f.held[0].Node != "" {
			t.Errorf("the lease names %s, which is not stopped", f.held[0].Node)
		}
	})
}

func TestItStopsWhereABackupFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeSwarm("m1 m2 m3 m4 m5*")
		f.backup["m2"] = func(context.Context) (rpc.BackupResult, error) {
			return rpc.BackupResult{Exit: 6, Error: "the store cannot be written", Down: time.Second}, nil
		}
		r, err := f.roll(t, f.options())
		wantStates(t, r, "m1=done m2=failed m3=waiting m4=waiting m5=waiting")
		stopped := (*StoppedError)(nil)
		if !errors.As(err, &stopped) || stopped.Exit != 6 || stopped.Hostname != "m2" || len(stopped.NotBegun) != 3 {
			t.Fatalf("error %v", err)
		}
		if m := r.Managers[1]; !m.Up || m.Error == "" || m.Down != time.Second {
			t.Errorf("%+v", m)
		}
		for _, fact := range []string{"m2", "the store cannot be written", "6", "m3, m4, m5"} {
			if !strings.Contains(err.Error(), fact) {
				t.Errorf("error %q does not mention %q", err, fact)
			}
		}
	})
}

func TestItStopsWhereAManagerDoesNotComeBack(t *testing.T) {
	for name, c := range map[string]struct {
		lasting func(f *fakeSwarm)
		waited  time.Duration
	}{
		"unreachable": {func(f *fakeSwarm) { f.set("m2", func(v *quorum.Voter) { v.Reach = quorum.Unreachable }) }, 3 * time.Minute},
		"lagging":     {func(f *fakeSwarm) { f.commits["m2"] = 99 }, 3 * time.Minute},
		"removed":     {func(f *fakeSwarm) { f.remove("m2") }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeSwarm("m1 m2 m3*")
				f.backup["m2"] = func(context.Context) (rpc.BackupResult, error) {
					c.lasting(f)
					return rpc.BackupResult{Snapshot: "s"}, nil
				}
				begin := time.Now()
				r, err := f.roll(t, f.options())
				wantError(t, err, ErrNotUp)
				wantStates(t, r, "m1=done m2=failed m3=waiting")
				if took := time.Since(begin); took < c.waited || took > c.waited+time.Minute || r.Managers[1].Up {
					t.Errorf("given up after %v, %+v", took, r.Managers[1])
				}
			})
		})
	}
}

func TestItWaitsUntilAManagerHasCaughtUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeSwarm("m1 m2 m3*")
		f.backup["m2"] = func(context.Context) (rpc.BackupResult, error) {
			f.commits["m2"] = 5
			time.AfterFunc(time.Minute, func() { f.mu.Lock(); delete(f.commits, "m2"); f.mu.Unlock() })
			return rpc.BackupResult{}, nil
		}
		r, err := f.roll(t, f.options())
		wantError(t, err, nil)
		if took := r.Managers[1].Took; took < time.Minute || took > time.Minute+10*time.Second {
			t.Errorf("m2 took %v", took)
		}
	})
}

// After the leader was stopped, an election takes some seconds.
func TestAnElectionIsWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeSwarm("m1 m2 m3*")
		f.backup["m3"] = func(context.Context) (rpc.BackupResult, error) {
			until := time.Now().Add(20 * time.Second)
			f.view = func() error {
				if time.Now().Before(until) {
					return errors.New("the swarm does not have a leader")
				}
				return nil
			}
			return rpc.BackupResult{}, nil
		}
		r, err := f.roll(t, f.options())
		wantError(t, err, nil)
		wantStates(t, r, "m1=done m2=done m3=done")
	})
}

func TestYoungSnapshotsAreEnough(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeSwarm("m1 m2 m3*")
		o := f.options()
		o.NewerThan = time.Hour
		o.Newest = func(_ context.Context, id string) (time.Time, error) {
			return map[string]time.Time{"m1": time.Now().Add(-59 * time.Minute), "m2": time.Now().Add(-61 * time.Minute)}[id], nil
		}
		r, err := f.roll(t, o)
		wantError(t, err, nil)
		wantStates(t, r, "m1=recent m2=done m3=done")
		own := fmt.Errorf("the store does not answer")
		o.Newest = func(context.Context, string) (time.Time, error) { return time.Time{}, own }
		_, err = f.roll(t, o)
		wantError(t, err, own)
	})
}

func TestAllAgentsMustAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeSwarm("m1 m2 m3*")
		f.noAgent = "m2"
		r, err := f.roll(t, f.options())
		wantError(t, err, ErrNoAgent)
		wantStates(t, r, "m1=waiting m2=waiting m3=waiting")
		if len(f.asked) > 0 {
			t.Errorf("asked %v", f.asked)
		}
	})
}
