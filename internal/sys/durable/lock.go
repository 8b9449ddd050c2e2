package durable

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// ErrLocked is returned by Lock when another process holds the lock.
var ErrLocked = errors.New("locked by another process")

// Lock takes an advisory lock on path and creates the file if needed. If another process holds the
// lock, it waits until ctx is done. The kernel releases the lock when the process exits. Never remove
// the file: two processes could then hold the lock.
func Lock(ctx context.Context, path string) (unlock func() error, err error) {
	f, err := LockFile(ctx, path)
	if err != nil {
		return nil, err
	}
	return f.Close, nil
}

// LockFile is Lock for a process that passes the lock on. The lock is released
// when the last copy of the file is closed, including copies that child
// processes inherited.
func LockFile(ctx context.Context, path string) (*os.File, error) {
	return lockFile(ctx, path, unix.LOCK_EX)
}

// LockShared is like LockFile, but excludes only LockFile and Lock, and not other calls of itself.
func LockShared(ctx context.Context, path string) (*os.File, error) {
	return lockFile(ctx, path, unix.LOCK_SH)
}

func lockFile(ctx context.Context, path string, how int) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open lock: %w", err)
	}
	for {
		err := unix.Flock(int(f.Fd()), how|unix.LOCK_NB)
		if err == nil {
			return f, nil
		}
		if !errors.Is(err, unix.EWOULDBLOCK) {
			return nil, errors.Join(fmt.Errorf("lock %s: %w", path, err), f.Close())
		}
		if await.Sleep(ctx, 50*time.Millisecond) != nil {
			return nil, errors.Join(fmt.Errorf("%s: %w", path, ErrLocked), f.Close())
		}
	}
}
