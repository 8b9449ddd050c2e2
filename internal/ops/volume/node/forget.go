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
	// listedPerRequest is the number of listed snapshots that cost about as much as the requests for a single one.
	listedPerRequest = 10
)

// forget removes each snapshot from the store that has it, and prunes each repository once.
func (w *worker) forget(ctx context.Context) error {
	waiting, cancel := context.WithTimeout(ctx, pruneWait)
	defer cancel()
	if err := w.hold(waiting, repositoryLock, durable.LockFile); errors.Is(err, durable.ErrLocked) {
		return ErrBusy
	} else if err != nil {
		return err
	}
	return errors.Join(w.inEachStore(ctx, func(r *repository) error { return w.forgetIn(ctx, r) })...)
}

func (w *worker) forgetIn(ctx context.Context, r *repository) error {
	ids, err := w.findExpired(ctx, r)
	if err != nil || len(ids) == 0 {
		return err
	}
	if err := w.checkBeforeExpiry(ctx, r); err != nil {
		return err
	}
	w.step("removing expired data from %s", r.store.URL())
	if w.expiresFew(r) { // restic would list all snapshots for the removal, and again for the prune
		r.UncacheSnapshots(ids)
		if ids, err = volumes.DeleteSnapshots(ctx, r.store, r.Path, ids); err != nil {
			return err
		}
	}
	pruned, _ := durable.ReadJSON[time.Time](w.noteFile(r, "pruned"), "time") // without it, a prune is due
	prunes := !w.Automatic || pruned == nil || time.Since(*pruned).Abs() > UpkeepInterval
	if err := r.Forget(ctx, ids, prunes); err != nil {
		return err
	}
	if prunes {
		w.acceptRewrite(ctx, r, packDir, indexDir) // a prune fails if a snapshot lacks data
		if err := errors.Join(durable.WriteJSON(w.noteFile(r, "pruned"), time.Now()), durable.Remove(w.indexCounter(r))); err != nil {
			return err
		}
	}
	return durable.Remove(w.abandonedDir(r))
}

// expiresFew reports whether the retention removes so small a part of a repository that listings are worth avoiding.
func (w *worker) expiresFew(r *repository) bool {
	counts := w.lastSample(r)
	return w.Automatic && counts.isLarge() && len(w.Snapshots)*listedPerRequest < counts.Snapshots
}

// findExpired returns the snapshots of the request that a repository has. If it has any, the abandoned ones are added.
func (w *worker) findExpired(ctx context.Context, r *repository) ([]string, error) {
	abandoned := w.abandoned(r)
	isAbbreviated := func(id string) bool { return !restic.IsFullID(id) }
	if !w.expiresFew(r) || slices.ContainsFunc(abandoned, isAbbreviated) {
		return w.listExpired(ctx, r, abandoned)
	}
	ids, err := volumes.StoredSnapshots(ctx, r.store, r.Path, w.Snapshots)
	if err != nil || len(ids) == 0 {
		return nil, err
	}
	unrecorded, err := volumes.StoredSnapshots(ctx, r.store, r.Path, abandoned)
	return append(ids, unrecorded...), err
}

// listExpired is findExpired with a listing. An abbreviation that matches two snapshots selects neither, because a backup
// may need one of them.
func (w *worker) listExpired(ctx context.Context, r *repository, abandoned []string) (ids []string, err error) {
	matches := make([][]string, len(abandoned))
	for o, err := range r.store.List(ctx, r.Path+snapshotDir) {
		if err != nil {
			return nil, err
		}
		id := path.Base(o.Name)
		if slices.Contains(w.Snapshots, id) {
			ids = append(ids, id)
		} else if i := slices.IndexFunc(abandoned, func(prefix string) bool { return strings.HasPrefix(id, prefix) }); i >= 0 {
			matches[i] = append(matches[i], id)
		}
	}
	if len(ids) == 0 {
		return nil, nil
	}
	for _, found := range matches {
		if len(found) == 1 {
			ids = append(ids, found[0])
		}
	}
	return ids, nil
}
