package volume

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// readNewest is readBackups for a run. It reuses the listing of a large store that this host's agent or last run has
// saved, if the stores confirm the backups that the run continues.
func (r *backupRun) readNewest(ctx context.Context) error {
	if !r.ReadData && r.readConfirmed(ctx) == nil {
		return nil
	}
	return r.readBackups(ctx, time.Time{})
}

func (r *backupRun) readConfirmed(ctx context.Context) error {
	inventory, index, newest, err := readInventory(ctx, r.inventory.Model, time.Time{}, r.readSavedIndex)
	if err != nil {
		return err
	}
	continued := slices.DeleteFunc(slices.Clone(newest), func(b *volumes.Backup) bool { return !r.coversService(b.Subject().Owner()) })
	if err := index.Confirm(ctx, continued); err != nil {
		return err
	}
	r.inventory = inventory
	r.index = index
	r.newest = newest
	return nil
}

func (r *backupRun) readSavedIndex(ctx context.Context) (*volumes.Index, error) {
	stores, err := r.host.Stores()
	if err != nil {
		return nil, err
	}
	trusted, err := r.host.TrustedSigners()
	if err != nil {
		return nil, err
	}
	index, err := r.cache.ReadSaved(ctx, stores, r.self.ClusterID, trusted, r.inventory.Model)
	if err == nil {
		r.limitToOwn(index)
	}
	return index, err
}

// writeRecord is volumes.Put for a run. Each record must go through it, or the saved listing would lack that record.
// It is safe for concurrent use.
func (r *backupRun) writeRecord(ctx context.Context, store snapshot.Store, b *volumes.Backup) error {
	err := r.cache.Put(ctx, store, b, r.signingKey)
	r.indexMutex.Lock()
	defer r.indexMutex.Unlock()
	if err == nil {
		r.changes.Added = append(r.changes.Added, b)
	} else if !errors.Is(err, volumes.ErrNotStored) {
		r.hasUnknownChanges = true
	}
	return err
}

// saveListings spares the next run on this host the listing of a large store. ended is the swarm's state after this run.
func (r *backupRun) saveListings(ended workload.Runs) {
	if index := cmp.Or(r.expiryIndex, r.index); index != nil && !r.hasUnknownChanges {
		index.SaveListings(ended, r.changes, r.newest)
	}
}

// coversService is isNamed for a service that may have been removed.
func (r *backupRun) coversService(name string) bool {
	service, found := find(r.inventory.Model.Services(), func(s workload.Service) bool { return s.Name == name })
	if !found {
		service.Name = name
	}
	return r.isNamed(service)
}
