package volume

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// ReadProtected returns the backups that a restore at a protected snapshot uses, each with the oldest such snapshot. A marker
// in one store counts for all. A service that had been removed by then is not in that snapshot.
func (s *Swarm) ReadProtected(ctx context.Context, all []*volumes.Backup) (map[*volumes.Backup]snapshot.Name, error) {
	snapshots, err := s.protectedSnapshots(ctx)
	if err != nil {
		return nil, fmt.Errorf("no backup of a volume is removed: %w", err)
	}
	protected := map[*volumes.Backup]snapshot.Name{}
	for _, name := range slices.Backward(snapshots) {
		for _, b := range volumes.UsedAt(all, name.Time()) {
			removed, isRemoved := s.Inventory.Model.Policy().Runs.Removed[b.Subject().Name]
			if !isRemoved || removed.After(name.Time()) {
				protected[b] = name
			}
		}
	}
	return protected, nil
}

// protectedSnapshots returns the oldest first.
func (s *Swarm) protectedSnapshots(ctx context.Context) ([]snapshot.Name, error) {
	stores, err := s.Host.Stores()
	if err != nil {
		return nil, err
	}
	names := map[snapshot.Name]bool{}
	for _, store := range stores {
		entries, err := snapshot.Entries(ctx, store, s.Self.ClusterID+"/")
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if e.Protected {
				names[e.Name] = true
			}
		}
	}
	return slices.SortedFunc(maps.Keys(names), func(a, b snapshot.Name) int { return a.Time().Compare(b.Time()) }), nil
}
