package node

import (
	"errors"
	"net/url"
	"path/filepath"
	"slices"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
)

// The caches of restic in the state directory.
const (
	backupCache  = "restic-cache"
	restoreCache = "restore-cache"
)

// ownDirs returns the directories in which swarmdr keeps its own files, as they are configured.
func (w *worker) ownDirs() []string {
	dirs := []string{w.Host.Config.StateDir, w.Host.SpoolDir(), statePath(w.Host, backupCache), statePath(w.Host, restoreCache)}
	var stores []string
	if w.Backend != nil && filepath.IsAbs(w.Backend.URL) {
		stores = append(stores, w.Backend.URL)
	}
	for _, c := range w.Host.StoreConfigs() {
		if !c.IsBucket() {
			stores = append(stores, directoryOf(c))
		}
	}
	for _, dir := range stores {
		dirs = append(dirs, dir, filepath.Join(dir, "volume-data")) // that part may be a link or a mount
	}
	return dirs
}

func directoryOf(store config.Store) string {
	u, err := url.Parse(store.URL)
	if err != nil {
		return ""
	}
	return u.Path
}

var errOwnDir = errors.New("it is a store or a directory of swarmdr itself")

// ownInside returns the places inside l that have swarmdr's own files, even if they are configured under another
// name. A backup would grow by its own size with each run, and a restore would move its own source. It adds the
// directories of a NAS, which backups and restores leave alone too.
func (w *worker) ownInside(l location) (inside []string, err error) {
	path := l.path
	if l.isOnShare() {
		inside = oldInside(path)
	}
	all := mounts.Read()
	table := newMountTable(all)
	inside = append(inside, l.nasDirectories(table)...)
	for _, dir := range w.ownDirs() {
		resolved, err := resolveOther(all, dir)
		if err != nil { // nothing can be stored there
			continue
		}
		for _, name := range table.namesOf(resolved) {
			if name == path {
				return nil, errOwnDir
			}
			if volumes.IsWithin(name, path) {
				inside = append(inside, name)
			}
		}
	}
	return outermostPaths(inside), nil
}

// linksToOwn returns the symbolic links inside path through which swarmdr reaches its own files.
func (w *worker) linksToOwn(path string) (inside []string) {
	all := mounts.Read()
	table := newMountTable(all)
	for _, dir := range w.ownDirs() {
		links, _ := glance(all, dir, func(dir string) ([]string, error) { return linksOn(dir), nil })
		for _, link := range links {
			inside = append(inside, table.namesOf(link)...)
		}
	}
	return slices.DeleteFunc(inside, func(link string) bool { return link == path || !volumes.IsWithin(link, path) })
}

func outermostPaths(all []string) (outer []string) {
	for _, path := range slices.Sorted(slices.Values(all)) {
		if !isWithinAny(path, outer) {
			outer = append(outer, path)
		}
	}
	return outer
}
