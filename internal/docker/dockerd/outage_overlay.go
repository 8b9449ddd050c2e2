package dockerd

import (
	"context"
	"errors"
	"log/slog"

	"github.com/swarmdr/swarmdr/internal/docker/probe"
	"github.com/swarmdr/swarmdr/internal/sys/gossip"
)

// restoreOverlay restarts a dockerd that came back without the overlay networks it had. If a restart
// is not safe or does not help, dockerd stays up, and `quorum` reports the port.
func (o *Outage) restoreOverlay(ctx context.Context, r *record) (startErr error) {
	if o.gossipHost == "" {
		return nil
	}
	open := func(ctx context.Context) bool { return probe.Gossips(ctx, o.gossipHost) }
	const maxRestarts = 2
	err := gossip.Repair(ctx, maxRestarts, open, func(ctx context.Context) error {
		if _, err := o.mayStop(ctx); err != nil {
			return err
		}
		slog.Warn("dockerd started without overlay networks: restarting it")
		if err := o.Control.Stop(ctx); err != nil {
			slog.Warn("dockerd did not stop cleanly", "err", err)
		}
		startErr = o.bringUp(ctx, r)
		return startErr
	})
	if err != nil && startErr == nil {
		slog.Warn("dockerd has no overlay networks. Restart it when `swarmdr quorum --safe-to-stop` succeeds")
	}
	return startErr
}

// RestartForOverlay restarts dockerd once, with the checks of Stop. It refuses if the gossip
// port is open, unless dockerd has not joined the ingress network: the gossip of an earlier swarm may have the port.
func (o *Outage) RestartForOverlay(ctx context.Context) error {
	st, err := o.Client.Status(ctx)
	if err != nil {
		return err
	}
	if probe.Gossips(ctx, st.NodeAddr) {
		if lacks, err := o.Client.LacksIngress(ctx); !lacks {
			return errors.Join(errors.New("the port is open on the host itself"), err)
		}
	}
	err = o.Stop(ctx)
	return errors.Join(err, o.Start(context.WithoutCancel(ctx)))
}
