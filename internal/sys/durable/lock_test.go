package durable

import (
	"context"
	"io"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// TestCloseReleasesLockDuringFork simulates a child between its fork and its exec with a duplicate of the descriptor.
func TestCloseReleasesLockDuringFork(t *testing.T) {
	noWait, cancel := context.WithCancel(t.Context())
	cancel()
	for name, take := range map[string]func(context.Context, string) (io.Closer, error){"exclusive": Lock, "shared": LockShared} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "lock")
			first, err := take(noWait, path)
			require.NoError(t, err)
			duplicate, err := unix.Dup(int(first.(heldLock).file.Fd()))
			require.NoError(t, err)
			defer unix.Close(duplicate)
			require.NoError(t, first.Close())

			second, err := Lock(noWait, path)
			require.NoError(t, err)
			require.NoError(t, second.Close())
		})
	}
}
