package sandbox

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// Cgroups returns the directories in all cgroup hierarchies whose paths begin with prefix, children before their parents.
func Cgroups(prefix string) (found []string, err error) {
	mounts, err := mountinfo.GetMounts(mountinfo.FSTypeFilter("cgroup", "cgroup2"))
	for _, m := range mounts {
		tops, _ := filepath.Glob(m.Mountpoint + prefix + "*") // the pattern is well formed
		for _, top := range tops {
			_ = filepath.WalkDir(top, func(path string, d fs.DirEntry, err error) error {
				if err == nil && d.IsDir() {
					found = append(found, path)
				}
				return nil // it has vanished meanwhile
			})
		}
	}
	slices.Reverse(found)
	return found, err
}

// Thaw lets the paused processes in the result of Cgroups run. With cgroup v1, they cannot even be killed before that.
func Thaw(prefix string) {
	all, _ := Cgroups(prefix) // the caller notices a process that stays
	for _, dir := range all {
		if f, err := os.OpenFile(dir+"/freezer.state", os.O_WRONLY, 0); err == nil {
			_, _ = f.WriteString("THAWED")
			f.Close()
		}
	}
}

// RemoveCgroups removes the result of Cgroups. That fails while one of them has a process.
func RemoveCgroups(prefix string) error {
	all, failed := Cgroups(prefix)
	for _, dir := range all {
		if err := os.Remove(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
			failed = errors.Join(failed, fmt.Errorf("remove cgroup: %w", err))
		}
	}
	return failed
}

// Limit is a cgroup that limits the memory of the containers below it.
type Limit struct {
	// Parent is the value of dockerd's --cgroup-parent.
	Parent string
	// Unenforced means that the kernel offers no memory controller here.
	Unenforced bool
	lock       *os.File
}

const (
	cgroupRoot  = "/sys/fs/cgroup"
	limitPrefix = "/swarmdr-drill-"
)

// memoryRoot returns the hierarchy that has the memory controller.
func memoryRoot() (dir string, isV2 bool) {
	if _, err := os.Stat(cgroupRoot + "/cgroup.controllers"); err == nil {
		return cgroupRoot, true
	}
	return cgroupRoot + "/memory", false
}

// NewLimit creates a cgroup for so many bytes of memory, and no swap space.
func NewLimit(bytes int64) (*Limit, error) {
	root, isV2 := memoryRoot()
	l := &Limit{Parent: limitPrefix + rand.Text()[:10]}
	set := func(name string, value any) error { return os.WriteFile(root+l.Parent+name, fmt.Append(nil, value), 0) }
	err := os.Mkdir(root+l.Parent, 0o755)
	if err == nil {
		l.lock, err = lockDir(root + l.Parent)
	}
	// The kernel may have no accounting for swap space, and most hosts need neither of the first two settings.
	switch {
	case err != nil:
	case isV2:
		_ = set("/../cgroup.subtree_control", "+memory")
		_, missing := os.Stat(root + l.Parent + "/memory.max")
		l.Unenforced = missing != nil
		if !l.Unenforced {
			err = set("/memory.max", bytes)
		}
		_ = set("/memory.swap.max", 0)
	default:
		_ = set("/memory.use_hierarchy", 1)
		err = set("/memory.limit_in_bytes", bytes)
		_ = set("/memory.memsw.limit_in_bytes", bytes)
	}
	if err != nil {
		l.Remove()
		return nil, fmt.Errorf("limit the memory of the tasks: %w", err)
	}
	return l, nil
}

func lockDir(dir string) (*os.File, error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Remove needs the containers to have exited. RemoveStaleLimits removes what it could not.
func (l *Limit) Remove() {
	_ = RemoveCgroups(l.Parent)
	durable.Unlock(l.lock)
}

// RemoveStaleLimits removes the limits whose processes were killed.
func RemoveStaleLimits() {
	root, _ := memoryRoot()
	all, _ := Cgroups(limitPrefix) // an empty cgroup does no harm
	for _, dir := range all {
		parent := "/" + filepath.Base(dir)
		if isTop, _ := filepath.Match(limitPrefix+"*", parent); !isTop {
			continue
		}
		if lock, err := lockDir(root + parent); !errors.Is(err, unix.EWOULDBLOCK) {
			(&Limit{Parent: parent, lock: lock}).Remove()
		}
	}
}

// AvailableMemory returns the kernel's estimate of the bytes that programs can use without swapping.
func AvailableMemory() (int64, error) {
	var total, free, available int64
	text, _ := os.ReadFile("/proc/meminfo")
	if _, err := fmt.Sscanf(string(text), "MemTotal: %d kB\nMemFree: %d kB\nMemAvailable: %d kB", &total, &free, &available); err != nil {
		return 0, fmt.Errorf("read the available memory: %w", err)
	}
	return available * 1024, nil
}
