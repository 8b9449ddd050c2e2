package volume

import (
	"context"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// readNewest is readBackups for a run. It does not list a large store again after this host's agent, if the stores
// confirm the backups that the run continues.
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
	index, err := r.cache.ReadSaved(ctx, stores, r.self.ClusterID, trusted, r.inventory.Model.Policy().Runs.Ended)
	if err == nil {
		r.limitToOwn(index)
	}
	return index, err
}

// coversService is isNamed for a service that may have been removed.
func (r *backupRun) coversService(name string) bool {
	service, found := find(r.inventory.Model.Services(), func(s workload.Service) bool { return s.Name == name })
	if !found {
		service.Name = name
	}
	return r.isNamed(service)
}
