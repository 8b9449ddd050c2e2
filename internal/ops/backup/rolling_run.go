package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

type rollingRun struct {
	RollOptions
	result RollResult
	lease  *lease.Lease
}

func (r *rollingRun) countManagers(ctx context.Context) (quorum.Verdict, error) {
	v, err := r.Swarm.Quorum(ctx)
	if err != nil {
		return quorum.Verdict{}, fmt.Errorf("%w: the managers cannot be counted: %w", ErrUnsafe, err)
	}
	return quorum.Judge(v), nil
}

// checkSafe returns ErrUnsafe if stopping m would cost the quorum. A hot backup
// stops nothing.
func (r *rollingRun) checkSafe(d quorum.Verdict, m *ManagerResult) error {
	if r.Mode != snapshot.Cold {
		return nil
	}
	if safe, reason := d.SafeToStop(m.NodeID); !safe {
		return fmt.Errorf("%w: %s: %s", ErrUnsafe, m.Hostname, reason)
	}
	return nil
}

// next returns the next manager to back up, or nil if all are done. The current leader comes last,
// because each stop of a leader causes an election. Nodes that are no longer managers are skipped.
func (r *rollingRun) next(d quorum.Verdict) (m *ManagerResult, isLeader bool) {
	for _, id := range d.StopOrder() {
		for i := range r.result.Managers {
			if m := &r.result.Managers[i]; m.NodeID == id && m.State == StateWaiting {
				return m, id == d.Leader
			}
		}
	}
	return nil, false
}

func (r *rollingRun) backUpAll(ctx context.Context) error {
	if err := r.awaitFormer(ctx); err != nil {
		return err
	}
	if err := r.begin(ctx); err != nil {
		return err
	}
	for {
		d, err := r.countManagers(ctx)
		if err != nil {
			return r.stoppedError(err)
		}
		m, isLeader := r.next(d)
		if m == nil {
			return r.complete()
		}
		if err := r.checkSafe(d, m); err != nil {
			return r.stoppedError(err)
		}
		if err := r.chooseMode(ctx, m); err != nil {
			return r.stoppedError(err)
		}
		if err := r.backUpOne(ctx, m, isLeader); err != nil {
			return err
		}
	}
}

// chooseMode checks the services at each manager's turn, because each stop moves tasks. An
// agent checks them too, unless it is of an older version.
func (r *rollingRun) chooseMode(ctx context.Context, m *ManagerResult) (err error) {
	if r.Mode == snapshot.Cold {
		if m.Decision, err = r.check(ctx, r.Swarm, m.NodeID, m.Hostname); err != nil {
			return err
		}
	}
	r.announceMode(m)
	return nil
}

// announceMode sets the mode that follows from m's decision, and reports the decision.
func (r *rollingRun) announceMode(m *ManagerResult) {
	m.Mode = r.Mode
	if m.HotReason != "" {
		m.Mode = snapshot.Hot
	}
	m.warn(m.Hostname, r.Warn)
}

// awaitFormer waits for the manager that an expired holder of the lease was backing up. Its dockerd
// may still be down, and two managers must never be down at once. If that manager was removed since,
// there is nothing to wait for.
func (r *rollingRun) awaitFormer(ctx context.Context) error {
	former := r.lease.Former()
	if former.Node == "" {
		return nil
	}
	r.Progress(fmt.Sprintf("the lease has expired (%s). Waiting for manager %s, which was being backed up", former, former.Node))
	if err := r.awaitUp(ctx, former.Node); err != nil && !errors.Is(err, errRemoved) {
		return fmt.Errorf("manager %s was being backed up when the lease of %s expired: %w", former.Node, cmp.Or(former.Host, former.Owner), err)
	}
	return nil
}

// backUpOne backs up one manager, and returns when the next manager may be stopped.
func (r *rollingRun) backUpOne(ctx context.Context, m *ManagerResult, isLeader bool) error {
	begin := time.Now()
	err := r.backUp(ctx, m, isLeader)
	if errors.Is(err, context.Canceled) && ctx.Err() != nil {
		err = context.Cause(ctx) // for example, a lost lease
	}
	m.Took = time.Since(begin)
	if err == nil {
		m.State = StateDone
		return nil
	}
	m.State, m.Error = StateFailed, err.Error()
	return r.stoppedErrorAt(m, err)
}

func (r *rollingRun) backUp(ctx context.Context, m *ManagerResult, isLeader bool) error {
	if m.Mode != snapshot.Cold {
		return r.requestBackup(ctx, m)
	}
	ttl := r.ttl()
	if isLeader || m.NodeID == r.Lease.Owner {
		ttl = max(ttl, lease.TTLRaised) // renewing the lease may be impossible for a while
	}
	if err := r.lease.Raise(ctx, m.NodeID, ttl); err != nil {
		return err
	}
	failed := r.requestBackup(ctx, m)
	r.Progress(m.Hostname + ": waiting until it is reachable and has caught up")
	up := r.awaitAfter(ctx, m, failed)
	if up != nil {
		return errors.Join(failed, up)
	}
	if err := r.lease.Lower(ctx, r.ttl()); err != nil {
		return errors.Join(failed, err)
	}
	return failed
}

func (r *rollingRun) ttl() time.Duration { return cmp.Or(r.Lease.TTL, lease.TTL) }

// exitError is a backup that failed on the manager.
type exitError struct {
	code int
	text string
}

func (e *exitError) Error() string { return fmt.Sprintf("%s (exit code %d)", e.text, e.code) }

// requestBackup asks the manager's agent for a backup, and records the result in m.
func (r *rollingRun) requestBackup(ctx context.Context, m *ManagerResult) error {
	token := r.lease.Token()
	request := rpc.BackupRequest{Mode: string(m.Mode), LeaseOwner: token.Owner, LeaseNonce: token.Nonce}
	if m.Mode == snapshot.Cold {
		request.HotFallback = r.HotFallback
		request.AllowDataMove = r.AllowDataMove
	}
	b, err := r.Agent.Backup(ctx, m.NodeID, request, func(s rpc.Step) { r.Progress(m.Hostname + ": " + s.Text) })
	m.Snapshot = b.Snapshot
	m.Down = b.Down
	if b.HotReason != "" { // the agent found a risk that arose after chooseMode
		m.Decision = Decision{HotReason: b.HotReason}
		r.announceMode(m)
	}
	if b.Failed() {
		return &exitError{b.Exit, cmp.Or(b.Error, "the backup failed")}
	}
	return err
}

// complete returns ErrIncomplete if managers were skipped.
func (r *rollingRun) complete() error {
	var missing []string
	for _, s := range []State{StateUnreachable, StateWaiting} {
		for _, name := range r.result.in(s) {
			missing = append(missing, name+" "+map[State]string{StateUnreachable: "was unreachable", StateWaiting: "is no longer a manager"}[s])
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %s", ErrIncomplete, strings.Join(missing, ", "))
}
