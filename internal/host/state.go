package host

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// minLockWait is the minimum time to wait: a process that was just killed may still hold the lock.
const minLockWait = time.Second

// Lock keeps two runs from working on this manager at once. It waits for the other run. Close the lock
// to release it.
func (h *Host) Lock(ctx context.Context, wait time.Duration) (io.Closer, error) {
	limited, cancel := context.WithTimeout(ctx, max(wait, minLockWait))
	defer cancel()
	lock, err := durable.Lock(limited, h.lockFile())
	if ctx.Err() != nil && err != nil {
		return nil, ctx.Err()
	}
	return lock, err
}

// IsBusy reports whether a run, such as a backup, is known to hold Lock. It creates nothing.
func (h *Host) IsBusy() bool { return errors.Is(testLock(h.lockFile()), unix.EWOULDBLOCK) }

func (h *Host) lockFile() string { return filepath.Join(h.Config.StateDir, "lock") }

// StateDir returns the state directory, and creates it if it is missing. Unnamed files
// hold plaintext there.
func (h *Host) StateDir() (string, error) {
	if err := durable.MkdirAll(h.Config.StateDir); err != nil {
		return "", fmt.Errorf("create state directory: %w", err)
	}
	return h.Config.StateDir, nil
}

// ScratchDir returns a directory for the unnamed files of a command that only reads. It creates
// nothing. It prefers the state directory, because the temporary one may be in memory.
func (h *Host) ScratchDir() string {
	if unix.Access(h.Config.StateDir, unix.W_OK|unix.X_OK) == nil {
		return h.Config.StateDir
	}
	return os.TempDir()
}

// LeaseSeenFile returns the file in which this host records its observations of the lease.
func (h *Host) LeaseSeenFile() string { return filepath.Join(h.Config.StateDir, "lease-seen.json") }
