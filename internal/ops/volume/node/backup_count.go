package node

import (
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// A record has swarmdr's count of the files, and restic applies the exclusions by its own rules. So the two counts must agree.

// checkCount takes the listing of a root in which nothing has changed during the upload. The times on a share cannot show that.
func (s source) checkCount(unchanged listing, stored restic.Snapshot) error {
	var files int64
	for _, e := range unchanged.entries {
		if e.isRegular() {
			files++
		}
	}
	if files == stored.Files || !isLocalTree(s.path) {
		return nil
	}
	return fmt.Errorf("it has %s to back up, but restic has stored %d. Check its patterns of excluded files", words.Count(files, "file", "files"), stored.Files)
}

// checkLiveCount is checkCount for an upload that no listing has preceded. The measuring uses the new listing.
func (b *backup) checkLiveCount(r *repository, root source, stored restic.Snapshot, begin time.Time) error {
	after, err := root.list()
	if err != nil {
		return err
	}
	b.sources[slices.IndexFunc(b.sources, func(s source) bool { return s.path == root.path })].listed = &after
	if after.hasChangedSince(begin) {
		return nil
	}
	if err = root.checkCount(after, stored); err != nil {
		b.abandon(r, stored.ID)
	}
	return err
}

// checkStagedCount is checkCount for a local copy, which nothing changes.
func (b *backup) checkStagedCount(r *repository, dir string, stored restic.Snapshot) error {
	staged := source{location: location{path: dir}}
	files, err := staged.list()
	if err == nil {
		err = staged.checkCount(files, stored)
	}
	if err != nil {
		b.abandon(r, stored.ID)
	}
	return err
}

func (l listing) hasChangedSince(begin time.Time) bool {
	const coarsestClock = 2 * time.Second // of FAT
	for _, e := range l.entries {
		changed := time.Unix(0, e.ctime)
		if changed.Nanosecond()%int(10*time.Millisecond) == 0 {
			changed = changed.Add(coarsestClock)
		}
		if !changed.Before(begin) {
			return true
		}
	}
	return false
}
