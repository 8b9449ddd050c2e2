package node

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

const (
	// pruneWait is how long a prune waits for other backups. A later run repeats it.
	pruneWait = 30 * time.Second
	// fewIndexFiles is the number up to which index files alone are no reason for a prune.
	fewIndexFiles = 10
)

// forget removes each snapshot from the store that has it, and prunes each repository once. A request without snapshots
// only prunes. That merges the index files, to which each backup adds one, and frees what a failed backup has uploaded.
func (mt *maintainer) forget(ctx context.Context) error {
	waiting, cancel := context.WithTimeout(ctx, pruneWait)
	defer cancel()
	if len(mt.Snapshots) == 0 {
		cancel() // nothing is worth the wait
	}
	if err := mt.hold(waiting, repositoryLock, durable.Lock); errors.Is(err, durable.ErrLocked) {
		return ErrBusy
	} else if err != nil {
		return err
	}
	return errors.Join(mt.inEachStore(ctx, func(r *repository) error { return mt.forgetIn(ctx, r) })...)
}

func (mt *maintainer) forgetIn(ctx context.Context, r *repository) error {
	pruned, _ := durable.ReadJSON[time.Time](mt.noteFile(r, "pruned"), "time") // without it, a prune is due
	prunes := !mt.Automatic || pruned == nil || time.Since(*pruned).Abs() > UpkeepInterval
	if len(mt.Snapshots) == 0 && mt.Automatic {
		if !prunes {
			return nil
		}
		if files, err := r.objects(ctx, indexDir); len(files) <= fewIndexFiles {
			return err
		}
	}
	if !r.exists && len(mt.Snapshots) == 0 {
		return nil
	}
	ids, abandoned, err := mt.findExpired(ctx, r)
	isElsewhere := len(ids) == 0 && len(mt.Snapshots) > 0
	if err != nil || isElsewhere {
		return err
	}
	// A damaged repository may need what it seems to have in excess.
	if err := mt.checkRepository(ctx, r); errors.Is(err, restic.ErrDamaged) {
		return errors.Join(err, volumes.MarkDamaged(ctx, r.store, r.Path, err))
	} else if err != nil {
		return err
	}
	if len(ids) > 0 {
		mt.step("removing expired data from %s", r.store.URL())
	} else {
		mt.step("pruning the repository in %s", r.store.URL())
	}
	if err := r.Forget(ctx, append(ids, abandoned...), prunes); err != nil {
		return err
	}
	if prunes {
		if err := durable.WriteJSON(mt.noteFile(r, "pruned"), time.Now()); err != nil {
			return err
		}
	}
	return durable.Remove(mt.abandonedDir(r))
}

// findExpired returns the snapshots of the request that a repository has, and its abandoned ones. An abbreviation that
// matches two snapshots selects neither, because a backup may need one of them.
func (mt *maintainer) findExpired(ctx context.Context, r *repository) (ids, unrecorded []string, err error) {
	abandoned := mt.abandoned(r)
	matches := make([][]string, len(abandoned))
	for o, err := range r.store.List(ctx, r.Path+snapshotDir) {
		if err != nil {
			return nil, nil, err
		}
		id := path.Base(o.Name)
		if slices.Contains(mt.Snapshots, id) {
			ids = append(ids, id)
		} else if i := slices.IndexFunc(abandoned, func(prefix string) bool { return strings.HasPrefix(id, prefix) }); i >= 0 {
			matches[i] = append(matches[i], id)
		}
	}
	for _, found := range matches {
		if len(found) == 1 {
			unrecorded = append(unrecorded, found[0])
		}
	}
	return ids, unrecorded, nil
}
