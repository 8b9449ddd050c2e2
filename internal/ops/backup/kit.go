package backup

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/cluster/kitsync"
	"github.com/swarmdr/swarmdr/internal/cluster/retentions"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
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
		warner(h)("the recovery kit does not trust this manager's backups yet. See `swarmdr status`")
	}
}

// noteTimeout limits the requests, which hang without a leader.
const noteTimeout = 5 * time.Second

// noteSwarm records the cluster ID, the directory, the managers and the retention. It only warns: a swarm
// that has replaced the expected one is backed up too, under its own ID.
func noteSwarm(ctx context.Context, h *host.Host, dir string, managers int) {
	current := swarmdir.ClusterID(os.DirFS(dir))
	expected, err := h.RememberCluster(ctx, current)
	if err := errors.Join(err, h.NoteManagers(managers), h.RememberSwarmDir(dir)); err != nil {
		slog.Info("cannot record the swarm of this host", "err", err)
	}
	if client, err := h.Engine(); err == nil && managers > 0 {
		ctx, cancel := context.WithTimeout(ctx, noteTimeout)
		defer cancel()
		if err := errors.Join(rememberNames(ctx, h, client), retentions.Publish(ctx, client, h.Config)); err != nil {
			slog.Info("cannot record the managers and their retention", "err", err)
		}
	}
	if expected.IsReplacedBy(current) {
		warner(h)("the swarm was replaced, so this is not a backup of cluster " + expected.ID + ". Run `swarmdr status`")
	}
}

func rememberNames(ctx context.Context, h *host.Host, client *engine.Client) error {
	managers, err := client.Managers(ctx)
	if err != nil {
		return err
	}
	names := host.ManagerNames{}
	for _, m := range managers {
		names[m.NodeID] = m.Hostname
	}
	return h.RememberManagerNames(names)
}
