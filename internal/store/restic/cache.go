package restic

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
)

// EmptyCache removes all objects from CacheDir. An object that cannot be removed stays.
func (r *Repository) EmptyCache() { r.uncache(regexp.MustCompile(`^[0-9a-f]{64}$`).MatchString) }

// UncacheSnapshots removes snapshots from CacheDir by their full IDs. restic 0.14 does so only in Forget, and keeps
// a snapshot forever if another program has deleted it from the store.
func (r *Repository) UncacheSnapshots(ids []string) {
	r.uncache(func(name string) bool { return slices.Contains(ids, name) })
}

// uncache keeps the directories and the unfinished files, because other runs of restic may be using them.
func (r *Repository) uncache(matches func(name string) bool) {
	if r.CacheDir == "" {
		return
	}
	_ = filepath.WalkDir(r.CacheDir+"/", func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() && matches(e.Name()) {
			_ = os.Remove(path) // a file that stays costs space, or another check
		}
		return nil
	})
}
