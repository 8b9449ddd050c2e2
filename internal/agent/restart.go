package agent

import (
	"context"
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

var _ rpc.Restarter = (*Agent)(nil)

// restartTimeout covers the lock, the stop, and the start.
const restartTimeout = 6 * time.Minute

// Restart implements rpc.Restarter. It uses a child, because the guard of a stop acts only
// when the process that stopped dockerd has exited.
func (a *Agent) Restart(ctx context.Context, r rpc.HoldRequest) error {
	log := a.log.With("recovery", r.Token, "of", r.From)
	if _, _, err := a.program.query(ctx, restartTimeout, topicRestart); err != nil {
		log.Error("cannot restart dockerd to repair its overlay networks", "err", err)
		return err
	}
	log.Warn("dockerd had no overlay networks after a recovery: the agent restarted it")
	return nil
}

// restartForOverlay runs in the child. It first checks that dockerd can be unlocked afterwards.
func restartForOverlay(ctx context.Context, h *host.Host) error {
	outage, err := h.Outage()
	if err != nil {
		return err
	}
	lock, err := h.Lock(ctx, time.Minute)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := outage.EnsureStarted(ctx); err != nil {
		return err
	}
	key, err := h.UnlockKey(ctx)
	if err != nil {
		return err
	}
	dir, err := h.SwarmDir(ctx)
	if err != nil {
		return err
	}
	if _, err := snapshot.VerifyLiveDir(dir, key); err != nil {
		return fmt.Errorf("check that dockerd can start again: %w", err)
	}
	return outage.RestartForOverlay(ctx)
}
