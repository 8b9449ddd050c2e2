package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// recall starts an engine that a killed run left down.
func recall(ctx context.Context, s *terminal.Streams, outage *engine.Outage) error {
	recalled, err := bringUp(ctx, outage, false)
	return printRestart(s, recalled, err)
}

// bringUp starts the engine, and removes what a killed recovery prepared: that may
// include a node key in clear.
func bringUp(ctx context.Context, outage *engine.Outage, wait bool) (bool, error) {
	recalled, err := outage.Recall(ctx, wait)
	if err != nil || !recalled {
		return false, err
	}
	if err := recovery.Abandon(ctx, outage.StateDir); err != nil {
		slog.Warn("the engine is up, and a secret may be left on the disk", "err", err)
	}
	return true, nil
}

// recallOrGoOn is recall for a recovery. It tolerates an engine that does not start,
// because that may be the reason for the recovery.
func recallOrGoOn(ctx context.Context, s *terminal.Streams, outage *engine.Outage) error {
	taken, err := outage.TakeOver(ctx)
	if err != nil && taken && !handledElsewhere(err) {
		fmt.Fprintf(s.Err, "an earlier run left the engine down, and it does not start: going on without it: %v\n", err)
		return nil
	}
	return printRestart(s, taken, err)
}

func printRestart(s *terminal.Streams, recalled bool, err error) error {
	if err != nil && !handledElsewhere(err) {
		return fmt.Errorf("%w: %w", snapshot.ErrEngineDown, err)
	}
	if err != nil {
		return err
	}
	if recalled {
		fmt.Fprintln(s.Err, "an earlier run was killed while the engine was down: swarmdr started it again")
	}
	return nil
}

// handledElsewhere reports whether dockerd needs no manual start after this error from
// Recall: another swarmdr is working on it, a recovery holds it, or nobody has tried
// yet.
func handledElsewhere(err error) bool {
	return errors.Is(err, engine.ErrBusy) || errors.Is(err, recovery.ErrHeld) ||
		errors.Is(err, durable.ErrLocked) || errors.Is(err, context.Canceled)
}
