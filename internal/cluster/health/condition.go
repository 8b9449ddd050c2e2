package health

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/singleflight"
	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
)

const (
	// pingDelay saves the ping if the status comes promptly. pingTimeout includes it, and fits into a check.
	pingDelay   = 100 * time.Millisecond
	pingTimeout = 1200 * time.Millisecond
)

// askDockerd requests the status, and judges it. ping may be nil.
func askDockerd(ctx context.Context, status func(context.Context) (engine.Status, error), ping func(context.Context) error) (engine.Status, reach.Dockerd, error) {
	// The status times out both without a leader and if dockerd hangs. A busy host needs more time for a ping than is left then.
	pinging, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	answers := make(chan bool, 1)
	go func() { answers <- ping != nil && await.Sleep(pinging, pingDelay) == nil && ping(pinging) == nil }()

	st, err := status(ctx)
	switch {
	case err == nil:
		return st, dockerdIn(st.State), nil
	case errors.Is(err, engine.ErrUnavailable):
		return st, reach.DockerdDown, err
	case <-answers:
		return st, reach.DockerdUp, err
	}
	return st, "", err
}

func dockerdIn(state engine.NodeState) reach.Dockerd {
	switch state {
	case engine.StateInactive, engine.StateError:
		return reach.DockerdDown
	case engine.StateActive, engine.StatePending, engine.StateLocked:
		return reach.DockerdUp
	}
	return ""
}

// readDisk describes the disk of a swarm directory, which may be unknown or missing.
func readDisk(dir string) quorum.Condition {
	if dir == "" {
		return quorum.Condition{}
	}
	root := filepath.Dir(dir)
	if err := promptly(root, findDiskFault); err != nil {
		return quorum.Condition{DataRoot: root, DiskError: err.Error()}
	}
	disk := statDisk(dir)
	return quorum.Condition{DataRoot: root, DiskFree: disk.Free, DiskSize: disk.Size}
}

// diskFaultTimeout is short, because a disk that has failed answers at once. The probe of fsync reports one that hangs.
const diskFaultTimeout = 250 * time.Millisecond

var diskProbes singleflight.Group

// promptly returns the error of a probe, or nil if that hangs. It starts no further probe of dir meanwhile.
func promptly(dir string, probe func(dir string) error) error {
	select {
	case result := <-diskProbes.DoChan(dir, func() (any, error) { return nil, probe(dir) }):
		return result.Err
	case <-time.After(diskFaultTimeout):
		return nil
	}
}

// findDiskFault creates a file without a name or contents, because the kernel answers most reads from its cache. It ignores
// the errors that say nothing about the disk, such as a lack of permission.
func findDiskFault(dir string) error {
	fd, err := unix.Open(dir, unix.O_TMPFILE|unix.O_WRONLY|unix.O_CLOEXEC, 0o600)
	switch {
	case err == nil:
		_ = unix.Close(fd)
	case errors.Is(err, unix.EIO), errors.Is(err, unix.EUCLEAN):
		return err
	case errors.Is(err, unix.EROFS) && !isReadOnlyView(dir):
		return err
	}
	return nil
}

// isReadOnlyView reports whether this process sees a writable file system through a read-only mount, as in a sandbox.
func isReadOnlyView(dir string) bool {
	var st unix.Statfs_t
	if unix.Statfs(dir, &st) != nil || st.Flags&unix.ST_RDONLY == 0 {
		return false
	}
	dir, _ = filepath.Abs(dir)
	return !slices.Contains(strings.Split(mounts.Read().Of(dir).Options, ","), "ro")
}
