package node

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// restic's check lists and reads the whole history, so a large repository gets it once a day. A new backup needs only the
// objects that the store has just accepted, and the packs, index files and keys that it had before. So the other runs verify
// that the store still lists each earlier object with its size. Any doubt leads to restic's check.

const (
	packDir     = "/data/"
	indexDir    = "/index/"
	keyDir      = "/keys/"
	snapshotDir = "/snapshots/"
)

// checkedObjects describes these directories of a repository that has lost nothing since it passed restic's check.
type checkedObjects struct {
	Dirs map[string]listingDigest `json:"dirs"`
	// IncludesNewest means that restic's check has also covered the newest backups.
	IncludesNewest bool `json:"includes_newest"`
}

// listingDigest stands for the names and sizes of the objects in a directory. Newest separates them from later objects.
type listingDigest struct {
	Digest string    `json:"digest"`
	Newest time.Time `json:"newest"`
}

// checkIfNeeded runs restic's check if it is due, or if an object of an earlier run is missing or has changed.
func (w *worker) checkIfNeeded(ctx context.Context, r *repository, last sample) error {
	checked := w.lastChecked(r)
	if err := w.requireCheck(r); err != nil {
		return err
	}
	if !last.isLarge() {
		return w.checkRepository(ctx, r)
	}
	isIntact, err := checked.update(ctx, r, packDir, indexDir, keyDir)
	checked.IncludesNewest = !isIntact || w.isUpkeepDue(last)
	if err == nil && checked.IncludesNewest {
		err = w.checkRepository(ctx, r)
	}
	if err == nil {
		w.noteChecked(r, checked)
	}
	return err
}

// checkBeforeExpiry keeps the retention from removing a good backup in favor of one that restic has not checked.
func (w *worker) checkBeforeExpiry(ctx context.Context, r *repository) error {
	if !w.Automatic || !w.lastSample(r).isLarge() || w.lastChecked(r).IncludesNewest {
		return nil
	}
	err := w.checkRepository(ctx, r)
	if errors.Is(err, restic.ErrDamaged) {
		return errors.Join(err, volumes.MarkDamaged(ctx, r.store, r.Path, err))
	}
	return err
}

func (w *worker) noteChecked(r *repository, checked checkedObjects) {
	_ = durable.WriteJSON(w.noteFile(r, "checked"), checked) // a failure costs only another check
}

// lastChecked returns no directories if the note is missing or unreadable.
func (w *worker) lastChecked(r *repository) checkedObjects {
	stored, _ := durable.ReadJSON[checkedObjects](w.noteFile(r, "checked"), "digests")
	if stored == nil || stored.Dirs == nil {
		return checkedObjects{Dirs: map[string]listingDigest{}}
	}
	return *stored
}

// requireCheck makes the next run use restic's check.
func (w *worker) requireCheck(r *repository) error { return durable.Remove(w.noteFile(r, "checked")) }

// acceptRewrite notes the objects that a successful prune or merge has left in these directories. The caller has the
// exclusive lock.
func (w *worker) acceptRewrite(ctx context.Context, r *repository, dirs ...string) {
	checked := w.lastChecked(r)
	if len(checked.Dirs) == 0 {
		return
	}
	if _, err := checked.update(ctx, r, dirs...); err == nil {
		w.noteChecked(r, checked)
	}
}

// update lists directories again, and reports whether they still have all the objects of the previous listing.
func (c checkedObjects) update(ctx context.Context, r *repository, dirs ...string) (isIntact bool, err error) {
	isIntact = true
	for _, dir := range dirs {
		previous := c.Dirs[dir]
		all := sha256.New()
		earlier := sha256.New()
		var newest time.Time
		for o, err := range r.store.List(ctx, r.Path+dir) {
			if err != nil {
				return false, err
			}
			if !volumes.IsNamedByHash(o.Name) {
				continue
			}
			fmt.Fprintln(all, o.Name, o.Size)
			if !o.Modified.After(previous.Newest) {
				fmt.Fprintln(earlier, o.Name, o.Size)
			}
			if o.Modified.After(newest) {
				newest = o.Modified
			}
		}
		isIntact = isIntact && fmt.Sprintf("%x", earlier.Sum(nil)) == previous.Digest
		c.Dirs[dir] = listingDigest{Digest: fmt.Sprintf("%x", all.Sum(nil)), Newest: newest}
	}
	return isIntact, context.Cause(ctx)
}
