package file

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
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
	own, _ := os.ReadFile("/proc/self/mountinfo")
	return compareMounts(parseMounts(string(own)), parseMounts(string(host)), resolve(s.dir))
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

func compareMounts(own, host mounts, dir string) error {
	ours, okOurs := own.at(dir)
	theirs, okTheirs := host.at(dir)
	ourRoot, _ := own.at("/")
	theirRoot, _ := host.at("/")
	switch {
	case !okOurs || !okTheirs || ours.place(dir) == theirs.place(dir):
		return nil
	case ourRoot.place("/") != theirRoot.place("/"): // in a chroot, the same path is another directory
		return nil
	case !own.pins(ours): // a container's volume or BindPaths=, which differ on purpose
		return nil
	case theirs.kind == "autofs" && !strings.HasPrefix(ours.source, "/dev/"): // an idle share, which would be remounted on access
		return nil
	}
	return fmt.Errorf("%w: %s is on %s (device %s) for the service, but on %s (device %s) for the host",
		ErrStaleMount, dir, ours.source, ours.device, theirs.source, theirs.device)
}

// mount is a line of mountinfo, see proc_pid_mountinfo(5).
type mount struct{ id, parent, device, root, point, kind, source string }

type mounts []mount

var unescape = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace

func parseMounts(mountinfo string) (all mounts) {
	for line := range strings.Lines(mountinfo) {
		first, rest, _ := strings.Cut(line, " - ")
		if a, b := strings.Split(first, " "), strings.Split(rest, " "); len(a) > 4 && len(b) > 1 {
			all = append(all, mount{a[0], a[1], a[2], unescape(a[3]), unescape(a[4]), b[0], unescape(b[1])})
		}
	}
	return all
}

func (m mount) contains(path string) bool {
	return m.point == "/" || path == m.point || strings.HasPrefix(path, m.point+"/")
}

// place returns the device, and the path on it, for a path that m contains.
func (m mount) place(path string) string {
	return m.device + filepath.Join(m.root, strings.TrimPrefix(path, m.point))
}

// at returns the mount in which a lookup of path ends. Of two mounts with one parent, the one with
// the shorter mount point covers the other.
func (all mounts) at(path string) (top mount, ok bool) {
	onPath := slices.DeleteFunc(slices.Clone(all), func(m mount) bool { return !m.contains(path) })
	slices.SortStableFunc(onPath, func(a, b mount) int { return len(a.point) - len(b.point) })
	if len(onPath) == 0 || onPath[0].point != "/" {
		return mount{}, false
	}
	top = onPath[0]
	for range onPath {
		if i := slices.IndexFunc(onPath, func(m mount) bool { return m.parent == top.id && m.id != top.id }); i >= 0 {
			top = onPath[i]
		}
	}
	return top, true
}

// pins reports whether m is, or has, a bind mount of a directory onto itself.
func (all mounts) pins(m mount) bool {
	isBindOf := func(bind, below mount) bool {
		return bind.id != below.id && below.contains(bind.point) && below.place(bind.point) == bind.place(bind.point)
	}
	return slices.ContainsFunc(all, func(other mount) bool { return isBindOf(m, other) || isBindOf(other, m) })
}
