package volume

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/standing"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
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

// FindLeftovers returns what it can read in a bounded time. known must have a verdict. It needs no swarm, and writes nothing.
func FindLeftovers(ctx context.Context, h *host.Host, known standing.Known) Leftovers {
	backups, storeErr := ReadOrAbandon(ctx, func(ctx context.Context) (inventory.Succession, error) { return readSuccession(ctx, h, known) })
	data, dataErr := ReadOrAbandon(ctx, func(ctx context.Context) ([]node.Leftover, error) {
		docker, err := h.Engine()
		if err != nil {
			return nil, err
		}
		return node.FindLeftovers(ctx, h, docker, backups.Own)
	})
	policy := workload.Policy{Exclude: cmp.Or(known.Listing, &replacement.Listing{}).Exclude}
	for i, l := range data {
		data[i].CurrentOn = backups.CurrentOn(l.Data)
		if errors.Is(storeErr, errNoKeys) {
			data[i].CurrentOn = known.Verdict.RestoredOn(l.Data)
		}
		data[i].IsExcluded = l.LastBackup.IsZero() && (l.IsExcluded || excludesLeftover(policy, l))
	}
	return Leftovers{append([]node.Leftover{}, data...), errlist.Text(storeErr), errlist.Text(dataErr)}
}

// excludesLeftover covers the services that have no record, because all their data is excluded.
func excludesLeftover(p workload.Policy, l node.Leftover) bool {
	isWanted := func(u node.LeftoverUse) bool {
		return !p.Excludes("service", u.Service) && !p.Excludes("stack", u.Stack) && !p.ExcludesTarget(u.Service, u.Target)
	}
	return p.ExcludesData(l.Data) || (len(l.Uses) > 0 && !slices.ContainsFunc(l.Uses, isWanted))
}

var errNoKeys = errors.New("this worker has no keys for the bucket")

// readSuccession tells the host's backups by their time, because the successor may have the same node ID.
func readSuccession(ctx context.Context, h *host.Host, known standing.Known) (s inventory.Succession, err error) {
	v := known.Verdict
	if v.IsWorker && !h.NamesStores() { // its default store is empty
		return s, errNoKeys
	}
	index, err := readIndexWithKitSigners(ctx, h, v.ClusterID, known.Anchor)
	if err != nil {
		return s, err
	}
	if s.Own, err = index.Newest(ctx, "", v.Recovered); err != nil {
		return s, err
	}
	s.Own = slices.DeleteFunc(s.Own, func(b *volumes.Backup) bool {
		return b.NodeID != v.NodeID || b.Lineage.Own().Started.After(known.Timeline.Started)
	})
	index.Follow(workload.Lineage{{ID: v.Timeline}}) // a rehearsal restores data too
	s.Continued, err = index.Newest(ctx, "", time.Time{})
	if incomplete := index.CheckComplete(); err == nil && errors.Is(incomplete, snapshot.ErrStore) {
		err = errors.Unwrap(incomplete) // the outer text is about removals
	}
	return s, err
}

func readIndexWithKitSigners(ctx context.Context, h *host.Host, cluster, anchor string) (*volumes.Index, error) {
	stores, err := h.Stores()
	if err != nil {
		return nil, err
	}
	trusted, err := h.TrustedSigners(ctx)
	if err != nil {
		return nil, err
	}
	for _, store := range stores {
		if anchor != "" {
			signers, _ := standing.SignersOfKit(ctx, h, store, cluster, anchor) // the index reports a store that fails
			trusted = append(trusted, signers...)
		}
	}
	return volumes.Read(ctx, stores, cluster, trusted)
}

// ReadOrAbandon returns even if read hangs in a system call, as it does on a share whose server is gone.
func ReadOrAbandon[T any](ctx context.Context, read func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, readTimeout, errors.New("a host or a file system does not answer"))
	defer cancel()
	return await.OrAbandon(ctx, read)
}
