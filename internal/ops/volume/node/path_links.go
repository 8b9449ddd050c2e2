package node

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// linksOn returns the symbolic links through which an absolute path leads. Their own paths have none.
func linksOn(path string) []string {
	_, links := followLinks("", path)
	return links
}

// followLinks resolves an absolute path as a process with another root directory does. The results are such paths too.
func followLinks(root, path string) (resolved string, links []string) {
	const maxLinks = 255
	dir := "/"
	for rest := strings.Split(path, "/"); len(rest) > 0 && len(links) < maxLinks; {
		next := filepath.Join(dir, rest[0])
		rest = rest[1:]
		target, err := os.Readlink(root + next) // a root in /proc is a link itself, unless a slash follows it
		if err != nil {
			dir = next
			continue
		}
		links = append(links, next)
		rest = append(strings.Split(target, "/"), rest...)
		if filepath.IsAbs(target) {
			dir = "/"
		}
	}
	return dir, links
}

// hasMounted reports whether a mount of a container is the file or the directory at path. It is false if it cannot tell.
func (w *worker) hasMounted(ctx context.Context, c engine.Container, m engine.ContainerMount, path string) (bool, error) {
	// Docker binds the directory to the volume's own, of which the container may have only a subpath.
	if m.Volume != "" && isSameFile(path, func() os.FileInfo { return statOrNil(m.Path) }) {
		return true, nil
	}
	state, err := w.Engine.ContainerState(ctx, c.ID)
	return isSameFile(path, func() os.FileInfo { return statInside(state.Root, m.Target) }), err
}

// isSameFile compares the times of change too, because different files on a share can have one inode number.
// The file may be in use, so it reads path before and after the other name. statOther returns nil if it fails.
func isSameFile(path string, statOther func() os.FileInfo) bool {
	before := statOrNil(path)
	other := statOther()
	after := statOrNil(path)
	if !os.SameFile(before, other) || !os.SameFile(other, after) {
		return false
	}
	changed := func(info os.FileInfo) int64 { return info.Sys().(*syscall.Stat_t).Ctim.Nano() }
	return changed(before) <= changed(other) && changed(other) <= changed(after)
}

func statOrNil(path string) os.FileInfo {
	info, _ := os.Stat(path)
	return info
}

// statInside returns what a container has at a path, or nil if it cannot tell, as for a path behind an absolute link.
func statInside(containerRoot, path string) os.FileInfo {
	root, err := os.OpenRoot(containerRoot)
	if err != nil {
		return nil
	}
	defer root.Close() //nolint:errcheck // it is only read
	info, err := root.Stat("." + path)
	if err != nil {
		return nil
	}
	return info
}

func isWithinAny(path string, dirs []string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return volumes.IsWithin(path, dir) })
}

// containsAny reports whether one of the paths is dir, or is inside it.
func containsAny(dir string, paths []string) bool {
	return slices.ContainsFunc(paths, func(path string) bool { return volumes.IsWithin(path, dir) })
}
