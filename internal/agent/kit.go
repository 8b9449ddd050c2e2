package agent

import (
	"context"
	"errors"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/cluster/kitsync"
	"github.com/swarmdr/swarmdr/internal/host"
)

// kitInterval is the longest time until an emptied store has the kit's records again. A change on
// this manager is stored at once.
const kitInterval = 5 * time.Minute

// updateKit runs in a child. It saves a rotated unlock key, and stores what the recovery kit needs.
func updateKit(ctx context.Context, h *host.Host) (answer Observed, err error) {
	dir, err := h.SwarmDir(ctx)
	if err != nil {
		return answer, err
	}
	_, followErr := keyring.Follow(ctx, h, dir)
	answer.Kit, err = kitsync.Sync(ctx, h, kitsync.Options{Dir: dir})
	return answer, errors.Join(followErr, err)
}
