package durable

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// ErrLocked is returned by Lock when another process holds the lock.
var ErrLocked = errors.New("locked by another process")

// Lock takes an advisory lock on path and creates the file if needed. If another process holds the
// lock, it waits until ctx is done. Close releases the lock, and so does the exit of the process. Never remove
// the file: two processes could then hold the lock.
func Lock(ctx context.Context, path string) (io.Closer, error) {
	return lock(ctx, path, unix.LOCK_EX)
}

// LockShared is like Lock, but does not exclude other calls of itself.
func LockShared(ctx context.Context, path string) (io.Closer, error) {
	return lock(ctx, path, unix.LOCK_SH)
}

// LockForChild is Lock for a process that passes the lock on. The lock is released
// when the last copy of the file is closed, including copies that child
// processes inherited.
func LockForChild(ctx context.Context, path string) (*os.File, error) {
	return lockFile(ctx, path, unix.LOCK_EX)
}

// Unlock releases the flock of f, if it has one, and closes f. Closing alone may release the lock late: a program that
// another goroutine is starting has a copy of each open file between its fork and its exec.
func Unlock(f *os.File) error {
	return errors.Join(unix.Flock(int(f.Fd()), unix.LOCK_UN), f.Close())
}

type heldLock struct{ file *os.File }

func (l heldLock) Close() error { return Unlock(l.file) }

func lock(ctx context.Context, path string, how int) (io.Closer, error) {
	f, err := lockFile(ctx, path, how)
	if err != nil {
		return nil, err
	}
	return heldLock{f}, nil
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
