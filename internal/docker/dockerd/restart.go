package dockerd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// RestartAfterCrash starts a dockerd that a dead process left stopped, and reports whether it did. If
// that process still runs, RestartAfterCrash waits for it or, without wait, returns ErrBusy.
// Concurrent callers wait for the first. It does not start a dockerd that a recovery keeps stopped.
//
// It also removes what a killed recovery prepared, which may include an unencrypted node key.
func (o *Outage) RestartAfterCrash(ctx context.Context, wait bool) (bool, error) {
	restarted, err := o.restart(ctx, wait, func(*record) error { return nil })
	if err != nil || !restarted {
		return false, err
	}
	if err := recovery.Abandon(ctx, o.StateDir); err != nil {
		slog.Warn("dockerd is running, and a secret may be left on the disk", "err", err)
	}
	return true, nil
}

// EnsureStarted is RestartAfterCrash for the beginning of a command. It does not wait for
// another process. If dockerd does not start, the error wraps snapshot.ErrEngineDown.
func (o *Outage) EnsureStarted(ctx context.Context) error {
	return o.reportRestart(o.RestartAfterCrash(ctx, false))
}

// TakeOver is EnsureStarted for a recovery. It tolerates a dockerd that does not start,
// because that may be the reason for the recovery. It then takes over the record, so that
// no guard starts dockerd meanwhile.
func (o *Outage) TakeOver(ctx context.Context) error {
	taken, err := o.restart(ctx, false, func(r *record) error { return o.write(r.NodeID) })
	if err != nil && taken && !handledElsewhere(err) {
		o.Notice.printf("an earlier run left dockerd stopped, and dockerd does not start. Continuing without it: %v", err)
		return nil
	}
	return o.reportRestart(taken, err)
}

func (o *Outage) reportRestart(restarted bool, err error) error {
	if err != nil && !handledElsewhere(err) {
		return fmt.Errorf("%w: %w", snapshot.ErrEngineDown, err)
	}
	if err == nil && restarted {
		o.Notice.printf("an earlier run was killed while dockerd was stopped, so swarmdr started it again")
	}
	return err
}

// handledElsewhere reports whether dockerd needs no manual start after this error: another swarmdr is
// working on it, a recovery keeps it stopped, or no start was attempted yet.
func handledElsewhere(err error) bool {
	return errors.Is(err, ErrBusy) || errors.Is(err, recovery.ErrHeld) ||
		errors.Is(err, durable.ErrLocked) || errors.Is(err, context.Canceled)
}

func (o *Outage) restart(ctx context.Context, wait bool, onFailure func(*record) error) (bool, error) {
	r, err := o.read()
	if r == nil || err != nil {
		return false, err
	}
	if h, err := o.held(); h != nil || err != nil {
		return false, err
	}
	if err := o.awaitGone(ctx, r, wait); err != nil {
		return false, err
	}
	lock, err := durable.Lock(ctx, filepath.Join(o.StateDir, "outage.lock"))
	if err != nil {
		return false, err
	}
	defer lock.Close()
	now, err := o.read()
	if err != nil || now == nil || *now != *r {
		return false, err
	}
	if err := o.Start(context.WithoutCancel(ctx)); err != nil {
		recordErr := onFailure(now)
		return recordErr == nil, errors.Join(err, recordErr)
	}
	return true, nil
}

func (o *Outage) awaitGone(ctx context.Context, r *record, wait bool) error {
	limited := ctx
	cancel := context.CancelFunc(func() {})
	if !wait {
		limited, cancel = context.WithTimeout(ctx, time.Millisecond)
	}
	defer cancel()
	err := WaitGone(limited, r.PID, r.Start)
	switch {
	case err == nil:
		return nil
	case ctx.Err() == nil && errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("%w: process %d", ErrBusy, r.PID)
	}
	return fmt.Errorf("wait for the process that stopped dockerd: %w", err)
}
