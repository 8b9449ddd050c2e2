package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/await"
)

const (
	// upTimeout is how long a manager may take after its backup until it is
	// reachable and has caught up.
	upTimeout = 3 * time.Minute
	// afterFailureTimeout is how long to wait for a manager after a failure, only to report
	// its state.
	afterFailureTimeout = 30 * time.Second
	pollInterval        = 100 * time.Millisecond
)

// errRemoved ends the wait for a removed manager, which never returns by itself.
var errRemoved = errors.New("the node is no longer a manager")

// awaitAfter waits until the manager is up again and records that.
func (r *rollingRun) awaitAfter(ctx context.Context, m *ManagerResult, failed error) error {
	var err error
	if failed == nil && ctx.Err() == nil {
		err = r.awaitUp(ctx, m.NodeID)
	} else {
		bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), afterFailureTimeout)
		defer cancel()
		err = r.awaitReachable(bounded, m.NodeID)
	}
	m.Up = err == nil
	return err
}

// awaitUp waits until the leader sees the manager and its own log has all writes that the swarm had
// acknowledged.
func (r *rollingRun) awaitUp(ctx context.Context, nodeID string) error {
	ctx, cancel := context.WithTimeout(ctx, upTimeout)
	defer cancel()
	if err := r.awaitReachable(ctx, nodeID); err != nil {
		return err
	}
	return r.awaitCommit(ctx, nodeID)
}

func (r *rollingRun) awaitReachable(ctx context.Context, nodeID string) error {
	return poll(ctx, func() error {
		v, err := r.Swarm.Quorum(ctx)
		if err != nil {
			return err
		}
		for _, voter := range v.Voters {
			if voter.ID == nodeID && voter.Reach != quorum.Reachable {
				return fmt.Errorf("the manager is %s", voter.Reach)
			}
			if voter.ID == nodeID && voter.State == "down" {
				return errors.New("the swarm still reports the node as down. Check that it can reach port 2377 on the leader. If it can, restart its dockerd when `swarmdr quorum --safe-to-stop` succeeds there")
			}
			if voter.ID == nodeID {
				return nil
			}
		}
		return errRemoved
	})
}

// awaitCommit checks the commit index on the manager's disk: everything below it
// is safe there. Raft writes it with later entries, so each renewal of the lease
// makes the previous index appear on disk.
func (r *rollingRun) awaitCommit(ctx context.Context, nodeID string) error {
	mark, err := r.lease.WriteBarrier(ctx)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNotUp, err)
	}
	return poll(ctx, func() error {
		local, err := r.Agent.Local(ctx, nodeID)
		if err != nil {
			return err
		}
		if local.Commit >= mark {
			return nil
		}
		if err := r.lease.Renew(ctx); err != nil {
			return err
		}
		return fmt.Errorf("the manager has committed its log up to index %d of %d", local.Commit, mark)
	})
}

// poll repeats try until it succeeds. It returns the last error when ctx is done, the lease is lost or
// the manager was removed.
func poll(ctx context.Context, try func() error) error {
	var last error
	for {
		err := try()
		if err == nil {
			return nil
		}
		if last == nil || ctx.Err() == nil { // an interrupted attempt does not show what was missing
			last = err
		}
		if ctx.Err() != nil || errors.Is(err, lease.ErrLost) || errors.Is(err, errRemoved) {
			return fmt.Errorf("%w: %w", ErrNotUp, errors.Join(context.Cause(ctx), last))
		}
		_ = await.Sleep(ctx, pollInterval)
	}
}

// stoppedError returns the error for a run that ends before it stops the next manager.
func (r *rollingRun) stoppedError(err error) error {
	waiting := r.result.in(StateWaiting)
	if len(waiting) == 0 {
		return err
	}
	return &StoppedError{Hostname: waiting[0], NotBegun: waiting, Err: err}
}

func (r *rollingRun) stoppedErrorAt(m *ManagerResult, err error) error {
	stopped := &StoppedError{Hostname: m.Hostname, NotBegun: r.result.in(StateWaiting), Err: err}
	if exit, ok := errors.AsType[*exitError](err); ok {
		stopped.Exit = exit.code
	}
	return stopped
}
