package node

import (
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
)

// nasDirectories returns the places inside l that belong to the server of a share. They need not exist, because Samba
// creates its recycle bin with the first deletion.
func (l location) nasDirectories(table mountTable) (paths []string) {
	tops := slices.DeleteFunc(table.inside(l.path), func(point string) bool { return !workload.IsSharedFileSystem(table.at(point).kind) })
	if l.isOnShare() && (l.path == l.share.name || l.path == table.at(l.path).point) {
		tops = append(tops, l.path)
	}
	for _, top := range tops {
		for _, name := range mounts.NASDirectories {
			if path := filepath.Join(top, name); isDir(path) || !pathExists(path) {
				paths = append(paths, path)
			}
		}
	}
	return paths
}

func isNASDirectory(path string) bool { return mounts.IsNASDirectory(filepath.Base(path)) }

func hasRecycleBin(top string) bool {
	return slices.ContainsFunc(mounts.RecycleBins, func(name string) bool { return isDir(filepath.Join(top, name)) })
}

// measureNAS returns volumes.Measurement.NAS. It skips what the patterns exclude, and what it cannot read.
func (s source) measureNAS(exclude []string) *volumes.Amount {
	dirs := slices.DeleteFunc(slices.Clone(s.own), func(path string) bool { return !isNASDirectory(path) })
	if len(dirs) == 0 {
		return nil
	}
	var found volumes.Amount
	count := func(path string, e fs.DirEntry, err error) error {
		isExcluded := workload.MatchesFile(exclude, path[len(s.path)+1:])
		switch {
		case found.Files >= volumes.MaxNASFiles:
			return fs.SkipAll
		case err != nil, isExcluded && e.IsDir():
			return fs.SkipDir
		}
		if info, err := e.Info(); err == nil && !isExcluded && !e.IsDir() {
			found.Files++
			found.Size += info.Size()
		}
		return nil
	}
	for _, dir := range dirs {
		_ = filepath.WalkDir(dir, count) // count returns no error
	}
	return &found
}
