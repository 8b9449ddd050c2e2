package backup

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/host"
)

var errFault = errors.New("injected fault")

// coldBackup is the lease handling of a cold backup of manager m1. It fakes dockerd and the
// manager's lock, because real ones cannot fail at a chosen time, and records their events.
type coldBackup struct {
	*leasedEngine
	wait              *leaseWait
	startErr, lockErr error
	progress          []string

	mu     sync.Mutex
	events []string
}

// newColdBackup returns a backup that holds the manager's lock.
func newColdBackup(t *testing.T, f *fakeSwarm, lockWait time.Duration) *coldBackup {
	b := &coldBackup{}
	b.leasedEngine = &leasedEngine{Engine: fakeDockerd{b}, swarm: f}
	b.wait = &leaseWait{
		deadline: time.Now().Add(lockWait),
		progress: func(step string) { b.progress = append(b.progress, step) },
		takeLock: func(context.Context) (io.Closer, error) { return fakeLock{b}, b.record("lock", b.lockErr) },
	}
	wantError(t, b.wait.lock(t.Context()), nil)
	b.events = nil
	return b
}

func (b *coldBackup) record(event string, err error) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err == nil {
		b.events = append(b.events, event)
	}
	return err
}

func (b *coldBackup) begin(ctx context.Context) error {
	return b.acquire(ctx, engine.Status{NodeID: "m1", Hostname: "host1"}, b.wait)
}

func (b *coldBackup) wantEvents(t *testing.T, want string) {
	t.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	if got := strings.Join(b.events, " "); got != want {
		t.Errorf("events %q, want %q", got, want)
	}
}

type fakeDockerd struct{ *coldBackup }

func (d fakeDockerd) Stop(ctx context.Context) error {
	return d.record("stop", d.checkLease(ctx, "m1"))
}
func (d fakeDockerd) Start(context.Context) error { return d.record("start", d.startErr) }

type fakeLock struct{ *coldBackup }

func (l fakeLock) Close() error { return l.record("unlock", nil) }

func holdLease(t *testing.T, f *fakeSwarm, owner, purpose string) *lease.Lease {
	t.Helper()
	l, err := lease.Acquire(t.Context(), f, lease.Options{Owner: owner, Purpose: purpose, TTL: lease.TTLRaised})
	require.NoError(t, err)
	return l
}

func wantOwner(t *testing.T, f *fakeSwarm, want string) {
	t.Helper()
	if h := f.holder(); h.Owner != want {
		t.Errorf("the lease is %v, want owner %q", h, want)
	}
}

func TestColdBackupHoldsTheLeaseUntilTheEngineIsUp(t *testing.T) {
	f := newFakeSwarm("m1 m2 m3*")
	b := newColdBackup(t, f, 0)
	wantError(t, b.begin(t.Context()), nil)
	wantError(t, b.Stop(t.Context()), nil)
	if h := f.holder(); h.Owner != "m1" || h.Host != "host1" || h.Node != "m1" || h.TTL != lease.TTLRaised {
		t.Errorf("while dockerd is down, the lease is %+v", h)
	}
	wantError(t, b.Start(t.Context()), nil)
	wantOwner(t, f, "")
	wantError(t, b.Stop(t.Context()), lease.ErrLost)
	b.wantEvents(t, "stop start")
}

func TestLeaseStaysIfTheEngineDoesNotStart(t *testing.T) {
	f := newFakeSwarm("m1 m2 m3*")
	b := newColdBackup(t, f, 0)
	b.startErr = errFault
	wantError(t, errors.Join(b.begin(t.Context()), b.Stop(t.Context())), nil)
	wantError(t, b.Start(t.Context()), errFault)
	b.release(t.Context())
	wantOwner(t, f, "m1")
}

func TestInterruptedBackupReleasesTheLease(t *testing.T) {
	f := newFakeSwarm("m1 m2 m3*")
	b := newColdBackup(t, f, 0)
	ctx, cancel := context.WithCancel(t.Context())
	wantError(t, b.begin(ctx), nil)
	wantOwner(t, f, "m1")
	cancel()
	b.release(ctx)
	wantOwner(t, f, "")
}

func TestFailedReleaseDoesNotFailTheBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeSwarm("m1 m2 m3*")
		b := newColdBackup(t, f, 0)
		wantError(t, errors.Join(b.begin(t.Context()), b.Stop(t.Context())), nil)
		f.writeErr = errFault
		wantError(t, b.Start(t.Context()), nil)
		wantOwner(t, f, "m1")
	})
}

func TestOnlyManagerTakesNoLease(t *testing.T) {
	f := newFakeSwarm("m1*")
	b := newColdBackup(t, f, 0)
	wantError(t, errors.Join(b.begin(t.Context()), b.Stop(t.Context()), b.Start(t.Context())), nil)
	b.wantEvents(t, "stop start")
	if f.object != nil {
		t.Errorf("the lease was written: %v", f.object)
	}
}

func TestLostLeaseForbidsTheStop(t *testing.T) {
	f := newFakeSwarm("m1 m2 m3*")
	b := newColdBackup(t, f, 0)
	wantError(t, b.begin(t.Context()), nil)
	f.object.Labels = map[string]string{"owner": "m3", "nonce": "other", "ttl": "30s"}
	wantError(t, b.Stop(t.Context()), lease.ErrLost)
	b.release(t.Context())
	wantOwner(t, f, "m3")
	b.wantEvents(t, "")
}

func TestOnlyTheLeaseOfAKilledColdBackupIsTakenOverAtOnce(t *testing.T) {
	for _, c := range []struct {
		owner, purpose string
		want           error
	}{
		{"m1", coldPurpose, nil},
		{"m2", coldPurpose, lease.ErrHeld},
		{"m1", "a rolling backup", lease.ErrHeld},
	} {
		f := newFakeSwarm("m1 m2 m3*")
		former := holdLease(t, f, c.owner, c.purpose)
		err := newColdBackup(t, f, 0).begin(t.Context())
		wantError(t, err, c.want)
		if kept := former.Check(t.Context()) == nil; kept != errors.Is(err, dockerd.ErrUnsafe) {
			t.Errorf("%s of %s: kept its lease: %v, error %v", c.purpose, c.owner, kept, err)
		}
	}
}

// The holder of the lease may have to back up this manager, and needs its lock for that.
func TestLockIsFreeWhileWaitingForTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeSwarm("m1 m2 m3*")
		other := holdLease(t, f, "m2", "a rolling backup")
		b := newColdBackup(t, f, time.Minute)
		done := make(chan error)
		go func() { done <- b.begin(t.Context()) }()
		synctest.Wait()
		b.wantEvents(t, "unlock")
		wantError(t, other.Release(t.Context()), nil)
		wantError(t, <-done, nil)
		b.wantEvents(t, "unlock lock")
		wantOwner(t, f, "m1")
		if len(b.progress) != 1 || !strings.Contains(b.progress[0], "a rolling backup") {
			t.Errorf("progress %q", b.progress)
		}
	})
}

func TestWaitEndsWithoutTheLock(t *testing.T) {
	for name, obstruct := range map[string]func(*testing.T, *fakeSwarm){
		"lease":  func(t *testing.T, f *fakeSwarm) { holdLease(t, f, "m2", coldPurpose) },
		"leader": func(_ *testing.T, f *fakeSwarm) { f.view = func() error { return engine.ErrNoLeader } },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeSwarm("m1 m2 m3*")
				obstruct(t, f)
				locked, interrupted := newColdBackup(t, f, time.Minute), newColdBackup(t, f, time.Minute)
				locked.lockErr = errFault
				wantError(t, locked.begin(t.Context()), errFault)
				ctx, cancel := context.WithCancel(t.Context())
				time.AfterFunc(time.Millisecond, cancel)
				wantError(t, interrupted.begin(ctx), context.Canceled)
				for _, b := range []*coldBackup{locked, interrupted} {
					wantError(t, b.wait.unlock(), nil)
					b.wantEvents(t, "unlock")
				}
			})
		})
	}
}

func TestVotersThatCannotBeCounted(t *testing.T) {
	for _, c := range []struct {
		name         string
		err          error
		lasts, waits time.Duration
		stops        bool
	}{
		{"short election", engine.ErrNoLeader, 20 * time.Second, 20 * time.Second, true},
		{"short timeout", context.DeadlineExceeded, 20 * time.Second, 20 * time.Second, true},
		{"no leader", engine.ErrNoLeader, time.Hour, time.Minute, false},
		{"other error", errFault, 20 * time.Second, 0, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, begin := newFakeSwarm("m1 m2 m3*"), time.Now()
				f.view = func() error {
					if time.Since(begin) < c.lasts {
						return c.err
					}
					return nil
				}
				b := newColdBackup(t, f, time.Minute)
				wantError(t, b.begin(t.Context()), nil)
				if waited := time.Since(begin); waited != c.waits || (len(b.progress) == 1) != (waited > 0) {
					t.Errorf("waited %v, want %v; progress %q", waited, c.waits, b.progress)
				}
				f.view = nil // a leader elected now must not allow a stop without the lease
				if err := b.Stop(t.Context()); c.stops {
					wantError(t, err, nil)
					wantOwner(t, f, "m1")
				} else {
					wantError(t, err, dockerd.ErrUnsafe)
					wantError(t, err, c.err)
				}
			})
		})
	}
}

func TestLeaseOfARollingBackupIsConfirmedAndKept(t *testing.T) {
	f := newFakeSwarm("m1 m2 m3*")
	rolling := holdLease(t, f, "m2", "a rolling backup")
	b := newColdBackup(t, f, 0)
	wantError(t, errors.Join(b.useToken(rolling.Token().String()), b.begin(t.Context())), nil)

	wantError(t, rolling.Raise(t.Context(), "m3", lease.TTL), nil)
	wantError(t, b.Stop(t.Context()), lease.ErrLost)
	wantError(t, rolling.Raise(t.Context(), "m1", lease.TTL), nil)
	wantError(t, errors.Join(b.Stop(t.Context()), b.Start(t.Context())), nil)
	wantOwner(t, f, "m2")
	wantError(t, rolling.Release(t.Context()), nil)
	wantError(t, b.Stop(t.Context()), lease.ErrLost)
	b.wantEvents(t, "stop start")
}

func TestTokenMustBeWellFormedOrEmpty(t *testing.T) {
	e := &leasedEngine{}
	if _, usage := errors.AsType[host.UsageError](e.useToken("m1")); !usage {
		t.Error("a token without a nonce is no usage error")
	}
	if err := e.useToken(""); err != nil || e.token != nil {
		t.Errorf("token %v, error %v", e.token, err)
	}
}
