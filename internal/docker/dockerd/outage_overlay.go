package dockerd

import (
	"context"
	"log/slog"
	"net"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/probe"
	"github.com/swarmdr/swarmdr/internal/sys/await"
)

const (
	// gossipTimeout is the wait for port 7946 of an engine that is up. It opens within a second.
	gossipTimeout = 30 * time.Second
	// overlayRestarts limits the restarts of an engine that has no overlay networks.
	overlayRestarts = 2
)

// restoreOverlay restarts an engine that came back without the overlay networks it had. That
// can follow an unlock, above all on a busy host, and lasts until the next restart (seen on
// 20.10.24). If a restart is not safe or does not help, the engine stays up, and `quorum`
// reports the port.
func (o *Outage) restoreOverlay(ctx context.Context, r *record) error {
	for restarts := 0; o.gossipHost != "" && !awaitGossip(ctx, o.gossipHost); restarts++ {
		if restarts == overlayRestarts || !o.mayStopAgain(ctx) {
			slog.Warn("dockerd has no overlay networks: restart it when `swarmdr quorum --safe-to-stop` agrees")
			break
		}
		slog.Warn("dockerd came back without overlay networks: restarting it")
		if err := o.Control.Stop(ctx); err != nil {
			slog.Warn("dockerd did not stop cleanly", "err", err)
		}
		if err := o.bringUp(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

func (o *Outage) mayStopAgain(ctx context.Context) bool {
	_, err := o.mayStop(ctx)
	return err == nil
}

func awaitGossip(ctx context.Context, host string) bool {
	ctx, cancel := context.WithTimeout(ctx, gossipTimeout)
	defer cancel()
	return await.Done(ctx, func() (bool, error) { return gossips(ctx, host), nil }) == nil
}

// gossips reports whether the engine on host takes part in overlay networks.
func gossips(ctx context.Context, host string) bool {
	conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", net.JoinHostPort(host, probe.Gossip))
	return err == nil && conn.Close() == nil
}
