package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

type run struct {
	Options
	result Result
	lease  *lease.Lease
}

func (r *run) countManagers(ctx context.Context) (quorum.Verdict, error) {
	v, err := r.Swarm.Quorum(ctx)
	if err != nil {
		return quorum.Verdict{}, fmt.Errorf("%w: the managers cannot be counted: %w", ErrUnsafe, err)
	}
	return quorum.Judge(v), nil
}

// checkSafe returns ErrUnsafe if stopping m would cost the quorum. A hot backup
// stops nothing.
func (r *run) checkSafe(d quorum.Verdict, m *Manager) error {
	if r.Mode != Cold {
		return nil
	}
	if safe, reason := d.SafeToStop(m.NodeID); !safe {
		return fmt.Errorf("%w: %s: %s", ErrUnsafe, m.Hostname, reason)
	}
	return nil
}

// next returns the next manager to back up, nil if all are done. The current
// leader comes last, because each stop of a leader causes an election. Nodes
// that are no longer managers are skipped.
func (r *run) next(d quorum.Verdict) (m *Manager, leads bool) {
	for _, id := range d.StopOrder() {
		for i := range r.result.Managers {
			if m := &r.result.Managers[i]; m.NodeID == id && m.State == Waiting {
				return m, id == d.Leader
			}
		}
	}
	return nil, false
}

func (r *run) backUpAll(ctx context.Context) error {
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
		m, leads := r.next(d)
		if m == nil {
			return r.complete()
		}
		if err := r.checkSafe(d, m); err != nil {
			return r.stoppedError(err)
		}
		if err := r.backUpOne(ctx, m, leads); err != nil {
			return err
		}
	}
}

// awaitFormer waits for the manager that an expired holder of the lease was
// backing up. Its engine may still be down, and a second one must not be. If
// that manager was removed since, there is nothing to wait for.
func (r *run) awaitFormer(ctx context.Context) error {
	former := r.lease.Former()
	if former.Node == "" {
		return nil
	}
	r.Progress(fmt.Sprintf("the lease has expired: %s; waiting for the manager that was being backed up, %s", former, former.Node))
	if err := r.awaitUp(ctx, former.Node); err != nil && !errors.Is(err, errRemoved) {
		return fmt.Errorf("manager %s was being backed up when the lease of %s expired: %w", former.Node, cmp.Or(former.Host, former.Owner), err)
	}
	return nil
}

// backUpOne backs up one manager, and returns when the next one may be stopped.
func (r *run) backUpOne(ctx context.Context, m *Manager, leads bool) error {
	begin := time.Now()
	err := r.backUp(ctx, m, leads)
	if errors.Is(err, context.Canceled) && ctx.Err() != nil {
		err = context.Cause(ctx) // for example that the lease is lost
	}
	m.Took = time.Since(begin)
	if err == nil {
		m.State = Done
		return nil
	}
	m.State, m.Error = Failed, err.Error()
	return r.stoppedErrorAt(m, err)
}

func (r *run) backUp(ctx context.Context, m *Manager, leads bool) error {
	say := func(text string) { r.Progress(m.Hostname + ": " + text) }
	if r.Mode != Cold {
		b, err := r.Agent.Backup(ctx, Request{NodeID: m.NodeID, Mode: r.Mode, Lease: r.lease.Token()}, say)
		return m.record(b, err)
	}
	ttl := r.ttl()
	if leads || m.NodeID == r.Lease.Owner {
		ttl = max(ttl, lease.TTLRaised) // renewing it may be impossible for a while
	}
	if err := r.lease.Raise(ctx, m.NodeID, ttl); err != nil {
		return err
	}
	b, err := r.Agent.Backup(ctx, Request{NodeID: m.NodeID, Mode: r.Mode, Lease: r.lease.Token()}, say)
	failed := m.record(b, err)
	say("waiting until it is reachable and has caught up")
	up := r.awaitAfter(ctx, m, failed)
	if up != nil {
		return errors.Join(failed, up)
	}
	if err := r.lease.Lower(ctx, r.ttl()); err != nil {
		return errors.Join(failed, err)
	}
	return failed
}

func (r *run) ttl() time.Duration { return cmp.Or(r.Lease.TTL, lease.TTL) }

// exitError is a backup that failed on the manager.
type exitError struct {
	code int
	text string
}

func (e *exitError) Error() string { return fmt.Sprintf("%s (exit code %d)", e.text, e.code) }

func (m *Manager) record(b Backup, err error) error {
	m.Snapshot, m.Down = b.Snapshot, b.Down
	if err != nil {
		return err
	}
	if b.Exit != 0 || b.Error != "" {
		return &exitError{b.Exit, cmp.Or(b.Error, "the backup failed")}
	}
	return nil
}

// complete returns ErrIncomplete if managers were skipped.
func (r *run) complete() error {
	var missing []string
	for _, s := range []State{Unreachable, Waiting} {
		for _, name := range r.result.in(s) {
			missing = append(missing, name+" "+map[State]string{Unreachable: "was not reachable", Waiting: "is no manager any more"}[s])
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %s", ErrIncomplete, strings.Join(missing, ", "))
}
