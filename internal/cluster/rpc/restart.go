package rpc

import (
	"context"
	"net/http"

	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// Restarter is a Backend that repairs overlay networks for the recovery of another manager.
type Restarter interface {
	// Restart restarts and unlocks dockerd, unless its gossip port is open or the quorum needs it. It
	// continues if the caller disconnects.
	Restart(ctx context.Context, r HoldRequest) error
}

func (a *api) restartRoutes() []route {
	b, ok := a.backend.(Restarter)
	if !ok {
		return nil
	}
	return []route{{http.MethodPost, "/v1/restart", a.holdBy(func(ctx context.Context, r HoldRequest) (recovery.Position, error) {
		return recovery.Position{}, b.Restart(ctx, r)
	})}}
}

// Restart makes a manager without overlay networks restart its dockerd. Older agents refuse.
func (c *Client) Restart(ctx context.Context, p Peer, r HoldRequest) error {
	_, err := c.hold(ctx, p, "/v1/restart", r)
	return err
}
