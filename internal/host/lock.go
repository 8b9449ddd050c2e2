package host

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// lockAtLeast is the least time to wait: a process that was just killed may still
// hold the lock.
const lockAtLeast = time.Second

// Lock keeps two runs from working on this manager at once. It waits for the other
// one. Close the file to unlock.
func Lock(ctx context.Context, cfg config.Config, wait time.Duration) (*os.File, error) {
	limited, cancel := context.WithTimeout(ctx, max(wait, lockAtLeast))
	defer cancel()
	lock, err := durable.LockFile(limited, filepath.Join(cfg.StateDir, "lock"))
	if ctx.Err() != nil && err != nil {
		return nil, ctx.Err()
	}
	return lock, err
}
