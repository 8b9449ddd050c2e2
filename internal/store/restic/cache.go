package restic

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// isFullID reports whether id is a whole SHA-256, by which restic names its objects.
func isFullID(id string) bool { return len(id) == 64 && strings.Trim(id, "0123456789abcdef") == "" }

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
		if id := filepath.Base(name); isFullID(id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// EmptyCache removes all objects from CacheDir. It keeps the directories and the unfinished files, because other runs of
// restic may be using them.
func (r *Repository) EmptyCache() {
	if r.CacheDir == "" {
		return
	}
	_ = filepath.WalkDir(r.CacheDir+"/", func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() && isFullID(e.Name()) {
			_ = os.Remove(path) // a file that stays costs space, or another check
		}
		return nil
	})
}
