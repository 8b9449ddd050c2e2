package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// Repair rebuilds the index of each repository that is marked as damaged, and unmarks those that are then intact.
// It touches no other repository, because a rebuild drops each pack that one listing lacks.
const Repair Op = "repair"

var errBeyondRepair = errors.New("data is still missing or damaged after a rebuild of the index")

func (mt *maintainer) repair(ctx context.Context) error {
	if err := mt.hold(ctx, repositoryLock, durable.Lock); err != nil {
		return err
	}
	return errors.Join(mt.inEachStore(ctx, func(r *repository) (failed error) {
		for r.Path = volumes.Predecessor(r.Path); r.Path != ""; r.Path = volumes.Predecessor(r.Path) {
			failed = errors.Join(failed, mt.repairRepository(ctx, r))
		}
		return failed
	})...)
}

func (mt *maintainer) repairRepository(ctx context.Context, r *repository) error {
	if found, err := exists(ctx, r.store, r.Path+snapshotDir); !found { // its backups have been removed
		return err
	}
	mt.step("rebuilding the index of %s in %s, and reading all its data", r.Path, r.store.URL())
	r.CacheDir = ""
	if err := r.RebuildIndex(ctx); err != nil {
		return err
	}
	damage := errors.Join(mt.checkRepository(ctx, r), r.confirmHashes(ctx))
	if damage != nil && !errors.Is(damage, restic.ErrDamaged) {
		return damage
	}
	if damage != nil {
		mt.result.Damage = append(mt.result.Damage, fmt.Sprintf("%s in %s: %v", r.Path, r.store.URL(), errBeyondRepair))
		return volumes.MarkUnrepaired(ctx, r.store, r.Path, errBeyondRepair)
	}
	if err := volumes.Unmark(ctx, r.store, r.Path); err != nil {
		return err
	}
	mt.step("%s is repaired", r.Path)
	return nil
}
