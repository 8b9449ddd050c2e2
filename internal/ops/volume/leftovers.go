package volume

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/errlist"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// readTimeout leaves a node the time to name a mount that blocks.
const readTimeout = mounts.Timeout + 5*time.Second

// Leftovers is the data of services on a replaced host.
type Leftovers struct {
	Data []node.Leftover `json:"data"`
	// StoreError explains why the backups are not known, and DataError explains why Data is incomplete.
	StoreError string `json:"store_error,omitempty"`
	DataError  string `json:"data_error,omitempty"`
}

// FindLeftovers returns what it can read in a bounded time. It needs no swarm, and writes nothing.
func FindLeftovers(ctx context.Context, h *host.Host, v *replacement.Verdict) Leftovers {
	backups, storeErr := readOrAbandon(ctx, func(ctx context.Context) ([]*volumes.Backup, error) { return backupsBeforeReplacement(ctx, h, v) })
	data, dataErr := readOrAbandon(ctx, func(ctx context.Context) ([]node.Leftover, error) {
		docker, err := h.Engine()
		if err != nil {
			return nil, err
		}
		return node.FindLeftovers(ctx, h, docker, backups)
	})
	return Leftovers{append([]node.Leftover{}, data...), errlist.Text(storeErr), errlist.Text(dataErr)}
}

// backupsBeforeReplacement omits the later backups, because the successor may have the same node ID.
func backupsBeforeReplacement(ctx context.Context, h *host.Host, v *replacement.Verdict) ([]*volumes.Backup, error) {
	index, err := ReadIndex(ctx, h, v.ClusterID)
	if err != nil {
		return nil, err
	}
	by := v.Recovered
	if by.IsZero() && !v.Lost.IsZero() {
		by = v.Lost.Add(time.Duration(h.Config.Agent.Interval))
	}
	all, err := index.Newest(ctx, "", by)
	if incomplete := index.CheckComplete(); err == nil && errors.Is(incomplete, snapshot.ErrStore) {
		err = errors.Unwrap(incomplete) // the outer text is about removals
	}
	return slices.DeleteFunc(all, func(b *volumes.Backup) bool { return b.NodeID != v.NodeID }), err
}

// readOrAbandon returns even if read hangs in a system call, as it does on a share whose server is gone.
func readOrAbandon[T any](ctx context.Context, read func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, readTimeout, errors.New("a host or a file system does not answer"))
	defer cancel()
	return await.OrAbandon(ctx, read)
}
