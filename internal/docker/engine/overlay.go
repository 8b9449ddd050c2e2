package engine

import (
	"context"

	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

var _ recovery.OverlayReporter = Daemon{}

// Overlays implements recovery.OverlayReporter.
func (d Daemon) Overlays(ctx context.Context) (exist, joined bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, recoveryCallTimeout)
	defer cancel()
	networks, err := d.Client.overlayNetworks(ctx)
	for i := 0; i < len(networks) && !joined && err == nil; i++ {
		var peers []string
		peers, err = d.Client.peers(ctx, networks[i].ID)
		joined = len(peers) > 0
	}
	return len(networks) > 0, joined, err
}
