package mounts

import (
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// askServer blocks if the mount does. An error is an answer too. No single request reaches each kind of server:
//
//   - CephFS sends statfs(2) only to its monitors, and rclone caches it.
//   - A FUSE client such as sshfs caches attributes.
//   - A subdirectory can have another metadata server than the mount point.
//
// One slow answer is enough, because each further request would queue behind the data again.
func (m Mount) askServer() {
	began := time.Now()
	isSlow := func() bool { return time.Since(began) > GlanceTimeout/2 }
	const flags = unix.O_PATH | unix.O_NOFOLLOW | unix.O_CLOEXEC // links and inner automounts lead to other servers
	fd, err := unix.Open(m.Point, flags, 0)
	if err != nil {
		return
	}
	defer func() { _ = unix.Close(fd) }()
	fetchMode(fd) // before any lookup, because not even SIGKILL ends the wait for a directory's lock
	if isSlow() {
		return
	}
	_ = unix.Statfs(m.Point, new(unix.Statfs_t))
	for _, name := range strings.Split(m.subpath, "/")[1:] {
		if isSlow() {
			return
		}
		next, err := unix.Openat(fd, name, flags, 0)
		if err != nil {
			break
		}
		_ = unix.Close(fd)
		fd = next
	}
	if m.subpath != "" && !isSlow() {
		fetchMode(fd)
	}
}

// fetchMode bypasses the kernel's cache. A request for the size or the times could wait for pending writes.
func fetchMode(fd int) {
	_ = unix.Statx(fd, "", unix.AT_EMPTY_PATH|unix.AT_STATX_FORCE_SYNC, unix.STATX_MODE, new(unix.Statx_t))
}
