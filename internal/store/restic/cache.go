package restic

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// IsFullID reports whether id is a whole SHA-256, by which restic names its objects.
func IsFullID(id string) bool { return len(id) == 64 && strings.Trim(id, "0123456789abcdef") == "" }

// EmptyCache removes all objects from CacheDir. An object that cannot be removed stays.
func (r *Repository) EmptyCache() { r.uncache(IsFullID) }

// UncacheSnapshots removes snapshots from CacheDir by their full IDs. restic 0.14 does so only in Forget, and keeps
// a snapshot forever if another program has deleted it from the store.
func (r *Repository) UncacheSnapshots(ids []string) {
	r.uncache(func(name string) bool { return slices.Contains(ids, name) })
}

// FullID completes the ID of a snapshot that Backup has just stored. It returns id itself unless exactly one snapshot
// in CacheDir matches.
func (r *Repository) FullID(id string) string {
	matches := slices.DeleteFunc(r.cachedSnapshots(), func(full string) bool { return !strings.HasPrefix(full, id) })
	if len(matches) != 1 {
		return id
	}
	return matches[0]
}

// cachedSnapshots returns the IDs of the snapshots of all repositories in CacheDir.
func (r *Repository) cachedSnapshots() (ids []string) {
	names, _ := fs.Glob(os.DirFS(r.CacheDir), "*/snapshots/*/*") // the pattern is valid, and DirFS("") has no files
	for _, name := range names {
		if id := filepath.Base(name); IsFullID(id) {
			ids = append(ids, id)
		}
	}
	return ids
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
