package mounts

import (
	"os"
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
	release := m.awaitOtherProcesses()
	defer release()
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

// awaitOtherProcesses keeps processes from piling up on a FUSE mount, where a process cannot exit until the daemon has answered.
// A probe that is nearly overdue locks the connection's directory in sysfs. Later probes wait for that lock, and so can exit.
func (m Mount) awaitOtherProcesses() (release func()) {
	dir, err := os.Open("/sys/fs/fuse/connections/" + strings.TrimPrefix(m.Device, "0:"))
	if err != nil {
		return func() {}
	}
	raw, _ := dir.SyscallConn() // it fails only for nil
	lock := func(how int) { _ = raw.Control(func(fd uintptr) { _ = unix.Flock(int(fd), how) }) }
	lock(unix.LOCK_SH)
	lock(unix.LOCK_UN)
	timer := time.AfterFunc(Timeout-2*time.Second, func() { lock(unix.LOCK_EX | unix.LOCK_NB) })
	return func() {
		timer.Stop()
		dir.Close()
	}
}

// fetchMode bypasses the kernel's cache. A request for the size or the times could wait for pending writes.
func fetchMode(fd int) {
	_ = unix.Statx(fd, "", unix.AT_EMPTY_PATH|unix.AT_STATX_FORCE_SYNC, unix.STATX_MODE, new(unix.Statx_t))
}
