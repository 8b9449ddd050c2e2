package backup

import (
	"context"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/cluster/kitsync"
	"github.com/swarmdr/swarmdr/internal/host"
)

// followKey only warns: the backup fails by itself if it has no key.
func followKey(ctx context.Context, h *host.Host) {
	if !h.Config.FollowUnlockKey {
		return
	}
	dir, err := h.SwarmDir(ctx)
	if err == nil {
		_, err = keyring.Follow(ctx, h, dir)
	}
	if err != nil {
		warner(h)(err.Error())
	}
}

// updateKit only warns: a snapshot is worth having even if the kit cannot use it yet.
func updateKit(ctx context.Context, h *host.Host) {
	state, err := kitsync.Sync(ctx, h, kitsync.Options{})
	switch {
	case err != nil:
		warner(h)("the records of the recovery kit are not up to date: " + err.Error())
	case state != nil && !state.Trusted:
		warner(h)("the recovery kit does not trust this manager's backups yet: see `swarmdr status`")
	}
}
