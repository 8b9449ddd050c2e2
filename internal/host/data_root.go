package host

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// ErrStaleDir means that dockerd has left a swarm directory behind when its data root moved.
var ErrStaleDir = errors.New("dockerd no longer uses this directory")

// StatusTimeout is enough for a dockerd without a leader to report its status.
const StatusTimeout = 25 * time.Second

// CheckDirIsCurrent returns ErrStaleDir if dockerd runs a node, but not from the swarm directory dir. It does not compare
// paths: a container may have the same directory under another path, and a sandbox an old disk under the same path.
func (h *Host) CheckDirIsCurrent(ctx context.Context, dir string) error {
	root := filepath.Dir(filepath.Clean(dir))
	if !isUnused(root) {
		return nil
	}
	client, err := h.Engine()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, StatusTimeout)
	defer cancel()
	st, err := client.Status(ctx)
	runsNode := err == nil && st.State != engine.StateInactive
	if runsNode && isUnused(root) { // dockerd may have started since the first test
		return fmt.Errorf("%s: %w: its data root has moved to %s", dir, ErrStaleDir, st.DataRoot)
	}
	return nil
}

// isUnused reports whether it is certain that no dockerd runs on a data root. dockerd locks both databases for as long
// as it runs. The first is not enough: an operator who restores volumes by hand may replace it.
func isUnused(root string) bool {
	return testLock(filepath.Join(root, "volumes", "metadata.db")) == nil &&
		!errors.Is(testLock(filepath.Join(root, "buildkit", "cache.db")), unix.EWOULDBLOCK)
}

// testLock takes a lock and releases it. A dockerd that starts meanwhile waits for it (bbolt, flock).
func testLock(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer durable.Unlock(f)
	return unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB)
}
