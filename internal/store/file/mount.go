package file

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/swarmdr/swarmdr/internal/sys/mounts"
)

// ErrStaleMount is returned if the directory is on another file system for this process than for
// the host. ReadWritePaths= of a systemd unit is a bind mount, which keeps a disk attached inside
// the unit after the host has unmounted it.
var ErrStaleMount = errors.New("the host's mounts have changed since this service started")

var inHostNamespace = sync.OnceValue(func() bool {
	own, _ := os.Readlink("/proc/self/ns/mnt")
	host, err := os.Readlink("/proc/1/ns/mnt") // a sandbox may not read it
	return err == nil && own == host
})

// checkHostMount returns ErrStaleMount or nil. It checks nothing if the host's mounts are hidden.
// ProtectProc= does not hide them from root.
func (s *Store) checkHostMount() error {
	if inHostNamespace() {
		return nil
	}
	host, _ := os.ReadFile("/proc/1/mountinfo")
	return compareMounts(mounts.Read(), mounts.Parse(string(host)), resolve(s.dir))
}

// resolve follows the symbolic links in the part of a path that exists.
func resolve(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	if parent := filepath.Dir(path); parent != path {
		return filepath.Join(resolve(parent), filepath.Base(path))
	}
	return path
}

func compareMounts(own, host mounts.Table, dir string) error {
	ours, okOurs := own.At(dir)
	theirs, okTheirs := host.At(dir)
	ourRoot, _ := own.At("/")
	theirRoot, _ := host.At("/")
	switch {
	case !okOurs || !okTheirs || placeOf(ours, dir) == placeOf(theirs, dir):
		return nil
	case placeOf(ourRoot, "/") != placeOf(theirRoot, "/"): // in a chroot, the same path is another directory
		return nil
	case !isPinned(own, ours): // a container's volume or BindPaths=, which differ on purpose
		return nil
	case theirs.Kind == "autofs" && !strings.HasPrefix(ours.Source, "/dev/"): // an idle share, which would be remounted on access
		return nil
	}
	return fmt.Errorf("%w: %s is on %s (device %s) for the service, but on %s (device %s) for the host",
		ErrStaleMount, dir, ours.Source, ours.Device, theirs.Source, theirs.Device)
}

// placeOf returns the device, and the path on it, for a path that m contains.
func placeOf(m mounts.Mount, path string) string {
	return m.Device + filepath.Join(m.Root, strings.TrimPrefix(path, m.Point))
}

// isPinned reports whether m is, or has, a bind mount of a directory onto itself.
func isPinned(all mounts.Table, m mounts.Mount) bool {
	isBindOf := func(bind, below mounts.Mount) bool {
		return bind.ID != below.ID && below.Contains(bind.Point) && placeOf(below, bind.Point) == placeOf(bind, bind.Point)
	}
	return slices.ContainsFunc(all, func(other mounts.Mount) bool { return isBindOf(m, other) || isBindOf(other, m) })
}
