package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const (
	coldPurpose = "a cold backup"
	// leaderInterval is the time between two attempts to count the voters.
	leaderInterval = time.Second
)

// leasedEngine is a dockerd that may be stopped only under the lease of the swarm. It implements
// snapshot.Engine. The embedded implementation must call checkLease before it stops dockerd.
type leasedEngine struct {
	snapshot.Engine
	swarm Swarm

	// At most one of these three is set. None is set if no lease is needed.
	token    *lease.Token // from the rolling backup that holds the lease
	lease    *lease.Lease // held by this backup
	countErr error        // why the voters could not be counted

	finished bool // the lease was released, or left to expire
}

// useToken makes e rely on the lease of a rolling backup. text is OWNER:NONCE, or empty for no such
// lease.
func (e *leasedEngine) useToken(text string) error {
	if text == "" {
		return nil
	}
	token, err := lease.ParseToken(text)
	if err != nil {
		return host.UsageError{Err: err}
	}
	e.token = &token
	return nil
}

// acquire takes the lease for a cold backup of the manager st, unless a rolling backup
// holds it. The only manager of a swarm needs none. Without a leader no lease can be taken,
// and checkLease then forbids the stop.
func (e *leasedEngine) acquire(ctx context.Context, st engine.Status, w *leaseWait) (err error) {
	if e.token != nil {
		return nil
	}
	voters, err := e.countVoters(ctx, w)
	if err != nil || voters <= 1 {
		return err
	}
	e.lease, err = lease.Acquire(ctx, e.swarm, lease.Options{
		Owner: st.NodeID, Host: st.Hostname, Purpose: coldPurpose, TTL: lease.TTLRaised,
		Wait: time.Until(w.deadline), Sleep: w.sleep, Seen: w.seenFile, Waiting: w.report,
		// A backup that still runs would hold this manager's lock.
		Gone: func(h lease.Holder) bool { return h.Owner == st.NodeID && h.Purpose == coldPurpose },
	})
	if err != nil {
		return fmt.Errorf("back up %s: %w: %w", st.Hostname, dockerd.ErrUnsafe, err)
	}
	return nil
}

// countVoters waits for a leader, since the leader may be in its own backup. If the voters
// cannot be counted, it sets countErr and returns 0. It returns an error only if the wait fails.
func (e *leasedEngine) countVoters(ctx context.Context, w *leaseWait) (int, error) {
	for first := true; ; first = false {
		view, err := e.swarm.Quorum(ctx)
		if err == nil {
			return len(view.Voters), nil
		}
		leaderless := errors.Is(err, engine.ErrNoLeader) || errors.Is(err, context.DeadlineExceeded)
		if !leaderless || !time.Now().Before(w.deadline) {
			e.countErr = err
			return 0, nil
		}
		if first {
			w.report(err)
		}
		if err := w.sleep(ctx, leaderInterval); err != nil {
			return 0, err
		}
	}
}

// checkLease is the last check before the stop: the lease may have expired, or its holder
// may have died.
func (e *leasedEngine) checkLease(ctx context.Context, nodeID string) error {
	switch {
	case e.token != nil:
		return lease.Confirm(ctx, e.swarm, *e.token, nodeID)
	case e.lease != nil:
		return e.lease.Raise(ctx, nodeID, lease.TTLRaised)
	case e.countErr != nil:
		return fmt.Errorf("%w: the managers could not be counted: %w", dockerd.ErrUnsafe, e.countErr)
	}
	return nil
}

// Start releases the lease once dockerd is up. If dockerd does not start, the lease is left to expire,
// so that no second manager is stopped meanwhile.
func (e *leasedEngine) Start(ctx context.Context) error {
	err := e.Engine.Start(ctx)
	if err == nil {
		e.release(ctx)
	}
	e.finished = true
	return err
}

// release releases the lease even if ctx is done. After Start or release it does nothing.
func (e *leasedEngine) release(ctx context.Context) {
	if e.lease == nil || e.finished {
		return
	}
	e.finished = true
	if err := e.lease.Close(ctx); err != nil {
		slog.Warn("cannot release the swarm's lease, which will expire by itself", "err", err)
	}
}

// leaseWait holds this manager's lock, and releases it while it waits for the lease: the holder of the
// lease may need to back up this manager.
type leaseWait struct {
	takeLock func(context.Context) (io.Closer, error)
	deadline time.Time
	progress func(string)
	seenFile string // see lease.Options.Seen

	held io.Closer // nil while the lock is not held
}

func (w *leaseWait) lock(ctx context.Context) error {
	held, err := w.takeLock(ctx)
	if err == nil {
		w.held = held
	}
	return err
}

func (w *leaseWait) unlock() (err error) {
	if w.held != nil {
		err = w.held.Close()
		w.held = nil
	}
	return err
}

func (w *leaseWait) sleep(ctx context.Context, d time.Duration) error {
	if err := w.unlock(); err != nil {
		return err
	}
	if err := await.Sleep(ctx, d); err != nil {
		return err
	}
	return w.lock(ctx)
}

func (w *leaseWait) report(reason error) { w.progress("waiting: " + reason.Error()) }
