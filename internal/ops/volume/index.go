package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// ErrNoBackup means that the stores have no backup that fits.
var ErrNoBackup = errors.New("there is no backup")

// ReadIndex lists the backups in the stores of h. The default is the kit's cluster, or this host's. The index
// includes every timeline until it follows one.
func ReadIndex(ctx context.Context, h *host.Host, cluster string) (*volumes.Index, error) {
	return ReadIndexWith(ctx, h, cluster, volumes.Cache{})
}

// ReadIndexWith is ReadIndex with a cache of the records.
func ReadIndexWith(ctx context.Context, h *host.Host, cluster string, cache volumes.Cache) (*volumes.Index, error) {
	if k := h.Kit(); k != nil {
		cluster = cmp.Or(cluster, k.Cluster)
	}
	if cluster == "" {
		cluster = h.ClusterID(ctx)
	}
	switch {
	case cluster == "" && os.Geteuid() != 0:
		return nil, host.Usagef("only root can read which swarm this host is in. Name the swarm with --kit or --cluster")
	case cluster == "":
		return nil, host.Usagef("this host is not in a swarm: name the swarm with --kit or --cluster")
	}
	stores, err := h.Stores()
	if err != nil {
		return nil, err
	}
	trusted, err := h.TrustedSigners(ctx)
	if err != nil {
		return nil, err
	}
	return cache.Read(ctx, stores, cluster, trusted)
}

// ServiceError names a service in an error about its backups. If the index has none, it adds the services that have some.
func ServiceError(index *volumes.Index, name string, err error) error {
	err = fmt.Errorf("service %s: %w", name, err)
	if known := index.Services(); errors.Is(err, ErrNoBackup) && !slices.Contains(known, name) {
		return host.UnknownServiceError{Err: err, Name: name, Known: known}
	}
	return err
}

// ReadSnapshotInventory is ReadInventory for the swarm in a snapshot or a log. It uses no cache, because it tests the stores.
func ReadSnapshotInventory(ctx context.Context, h *host.Host, cluster string, model *workload.Model, by time.Time) (*inventory.Inventory, *volumes.Index, error) {
	inv, index, _, err := ReadInventory(ctx, model, by, func(ctx context.Context) (*volumes.Index, error) {
		index, err := ReadIndex(ctx, h, cluster)
		if err == nil {
			index.FollowSwarm(model.Lineage(), model.Policy().Runs.Log, time.Time{})
		}
		return index, err
	})
	return inv, index, err
}

// ReadInventory returns an inventory without backups after an error. read returns the index of one swarm.
func ReadInventory(ctx context.Context, model *workload.Model, by time.Time, read func(context.Context) (*volumes.Index, error)) (_ *inventory.Inventory, index *volumes.Index, newest []*volumes.Backup, err error) {
	var records volumes.Records
	if index, err = read(ctx); err == nil {
		records, err = index.RecordsFor(ctx, model, by)
	}
	if err != nil {
		return inventory.New(model, nil), index, nil, err
	}
	return inventory.FromRecords(model, records), index, records.Newest, nil
}

// Source describes which backups are read, and with what.
type Source struct {
	Identities host.Identities
	// At, if set, chooses the newest backups that had finished by then.
	At time.Time
	// AnySigner accepts every backup on a host that has no trusted signers.
	AnySigner bool
}

// ErrUnknownSigner means that it is not known who has signed a backup.
var ErrUnknownSigner = errors.New("this host has no trusted signers, so the backup could be forged")

// Password returns the password of a backup's repository, if the backup can be trusted.
func (s Source) Password(ctx context.Context, h *host.Host, index *volumes.Index, b *volumes.Backup) (string, error) {
	if len(h.Config.TrustedSigners) == 0 && !s.AnySigner && !h.IsOwnSigner(b.Signer) {
		return "", ErrUnknownSigner
	}
	identities, err := h.Identities(s.Identities)
	if err != nil {
		return "", err
	}
	if identities == nil {
		return "", host.KeyError{Err: ErrNoIdentity}
	}
	return index.Password(ctx, b, identities)
}

// Open returns the repository of a backup for this host's restic.
func (s Source) Open(ctx context.Context, h *host.Host, index *volumes.Index, b *volumes.Backup) (r *restic.Repository, err error) {
	r = &restic.Repository{Path: b.Repository, KeyHint: volumes.KeyHint(ctx, b.Store, b.Repository)}
	if r.Program, err = restic.Find(ctx, h.Config.Volumes.Restic); err != nil {
		return nil, err
	}
	if r.Password, err = s.Password(ctx, h, index, b); err != nil {
		return nil, err
	}
	r.Backend, err = host.ResticBackend(b.Store)
	return r, err
}

// ErrNoIdentity means that neither a kit nor an identity was given.
var ErrNoIdentity = errors.New("the backups of volumes are encrypted")

// CheckStored verifies that the store still has the restic snapshots of a backup.
func CheckStored(ctx context.Context, b *volumes.Backup) error {
	for _, id := range b.SnapshotIDs() {
		if _, err := volumes.FindSnapshot(ctx, b.Store, b.Repository, id); err != nil {
			return err
		}
	}
	return nil
}

// SharesOnly precedes the name of a backup in a hold if the node gets only the parts that are on shares.
const SharesOnly = "shares of "
