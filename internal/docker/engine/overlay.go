package engine

import (
	"context"

	"github.com/moby/moby/client"

	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

var _ recovery.OverlayReporter = Daemon{}

// Overlays implements recovery.OverlayReporter. dockerd takes the peers of a network from its gossip
// database, and lists them only if one network is inspected.
func (d Daemon) Overlays(ctx context.Context) (exist, joined bool, err error) {
	err = d.Client.call(ctx, "inspect overlay networks", recoveryCallTimeout, func(ctx context.Context) error {
		list, err := d.Client.api.NetworkList(ctx, client.NetworkListOptions{Filters: make(client.Filters).Add("driver", "overlay")})
		if err != nil {
			return err
		}
		exist = len(list.Items) > 0
		for _, n := range list.Items {
			r, err := d.Client.api.NetworkInspect(ctx, n.ID, client.NetworkInspectOptions{})
			if joined = len(r.Network.Peers) > 0; joined || err != nil {
				return err
			}
		}
		return nil
	})
	return exist, joined, err
}
