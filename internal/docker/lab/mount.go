package lab

import (
	"fmt"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
)

func below(path, dir string) bool {
	return path == dir || strings.HasPrefix(path, strings.TrimSuffix(dir, "/")+"/")
}

// mountsBelow returns this process's mounts below dir, newest first.
func mountsBelow(dir string) ([]*mountinfo.Info, error) {
	all, err := mountinfo.GetMounts(nil)
	if err != nil {
		return nil, fmt.Errorf("read mounts: %v", err)
	}
	all = slices.DeleteFunc(all, func(m *mountinfo.Info) bool { return !below(m.Mountpoint, dir) })
	slices.Reverse(all)
	return all, nil
}

// unmountBelow removes all mounts below dir. Files there may be removed only
// after that, because a remaining mount could lead out of the directory.
func unmountBelow(dir string) error {
	mounts, err := mountsBelow(dir)
	if err != nil {
		return err
	}
	for _, m := range mounts {
		if unix.Unmount(m.Mountpoint, 0) != nil {
			_ = unix.Unmount(m.Mountpoint, unix.MNT_DETACH)
		}
	}
	left, err := mountsBelow(dir)
	if err != nil {
		return err
	}
	if len(left) > 0 {
		return fmt.Errorf("unmount %s: still mounted", left[0].Mountpoint)
	}
	return nil
}
