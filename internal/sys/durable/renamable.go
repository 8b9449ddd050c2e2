package durable

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
)

var (
	errMountPoint = errors.New("is a mount point")
	errLowerLayer = errors.New("is in a lower layer of the overlay")
)

// CheckRenamable reports why a directory cannot be renamed or replaced. It returns nil if nothing
// prevents that, or the directory does not exist. It writes nothing.
func CheckRenamable(dir string) error {
	dir, err := filepath.EvalSymlinks(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	mounted, err := mountinfo.Mounted(dir)
	if err != nil {
		return fmt.Errorf("check whether %s is a mount point: %w", dir, err)
	}
	if mounted {
		return fmt.Errorf("%s %w", dir, errMountPoint)
	}
	return checkLowerLayer(dir)
}

// checkLowerLayer finds a directory from the lower layer of an overlay: it can
// be changed, but not renamed (Linux Documentation/filesystems/overlayfs.rst,
// "redirect_dir").
func checkLowerLayer(dir string) error {
	mounts, err := mountinfo.GetMounts(mountinfo.ParentsFilter(dir))
	if err != nil || len(mounts) == 0 {
		return err
	}
	// If there are two mounts at one place, the later one is on top.
	at := slices.MaxFunc(mounts, func(a, b *mountinfo.Info) int {
		if len(a.Mountpoint) == len(b.Mountpoint) {
			return a.ID - b.ID
		}
		return len(a.Mountpoint) - len(b.Mountpoint)
	})
	if at.FSType != "overlay" {
		return nil
	}
	below, err := filepath.Rel(at.Mountpoint, dir)
	if err != nil {
		return err
	}
	for option := range strings.SplitSeq(at.VFSOptions, ",") {
		name, layers, _ := strings.Cut(option, "=")
		if name != "lowerdir" && name != "lowerdir+" {
			continue
		}
		for layer := range strings.SplitSeq(layers, ":") {
			if _, err := os.Stat(filepath.Join(layer, at.Root, below)); layer != "" && err == nil {
				return fmt.Errorf("%s %w at %s", dir, errLowerLayer, at.Mountpoint)
			}
		}
	}
	return nil
}

// CanExchange tests with two empty directories beside dir whether Exchange can
// replace dir. It fails if CheckRenamable does, and on a file system without
// renameat2(EXCHANGE), such as ZFS before 2.2.
func CanExchange(dir string) (err error) {
	parent := filepath.Dir(dir)
	if err := CheckRenamable(dir); err != nil {
		return err
	}
	one := filepath.Join(parent, ".swarmdr-try-1")
	other := filepath.Join(parent, ".swarmdr-try-2")
	for _, try := range []string{one, other} { // a killed run may have left them
		if err := os.Mkdir(try, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
			return err
		}
		defer func() { err = errors.Join(err, os.Remove(try)) }()
	}
	return Exchange(one, other)
}
