package node

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// A shared lock on WAL_READ_LOCK(0) in the -shm file keeps checkpoints from writing to the main file, while writers
// continue in the WAL. The listings still decide whether the main file has changed, so the lock may end at any time.
const (
	sqliteReadLockOffset = 123
	sqliteLockTimeout    = 30 * time.Second
	sqliteLockInterval   = 20 * time.Millisecond
)

// The layout of the -shm file is from https://sqlite.org/walformat.html.
const (
	sqliteLastFrameOffset  = 16
	sqliteBackfilledOffset = 96
	sqliteReadMarkOffset   = 104 // of WAL_READ_LOCK(1)
	sqliteReadMarkUnused   = 0xffffffff
	// A database without a commit for sqliteIdleTimeout is not about to make a checkpoint.
	sqliteIdleTimeout = 3 * time.Second
)

// isSQLiteInWALMode reports whether path is the main file of such a database.
func (c *liveCopy) isSQLiteInWALMode(path string) bool {
	return c.databases[path] && c.after.entries[path+"-shm"].isRegular()
}

// lockSQLite takes a reader's lock on each database in WAL mode, until releaseSQLite is called or the WAL is too large.
func (in *instant) lockSQLite(ctx context.Context) {
	in.step("taking a reader's lock on SQLite, because its changes do not fit into the pause")
	var watching sync.WaitGroup
	ctx, cancel := context.WithCancel(ctx)
	in.unlockSQLite = func() { cancel(); watching.Wait() }
	checkpointDeadline := time.Now().Add(sqliteLockTimeout)
	for _, c := range in.roots {
		c.locked = map[string]bool{}
		for path := range c.databases {
			if !c.isSQLiteInWALMode(path) {
				continue
			}
			lock, err := lockAsReader(ctx, path+"-shm", c.after.entries[path+"-shm"].id, checkpointDeadline)
			if err != nil {
				in.step("cannot lock SQLite in %s: %v", c.Data, err)
				continue
			}
			c.locked[path] = true
			watching.Go(func() {
				err := await.Until(ctx, sqliteLockInterval, func() (bool, error) { return false, checkSQLiteWAL(path, in.maxPause) })
				lock.Close()
				if ctx.Err() == nil {
					in.step("released the lock on SQLite in %s early: %v", c.Data, err)
				}
			})
		}
	}
}

func (in *instant) releaseSQLite() {
	if in.unlockSQLite != nil {
		in.unlockSQLite()
	}
}

// checkSQLiteWAL leaves space for a local copy of the WAL, and for the checkpoint that follows the lock.
func checkSQLiteWAL(path string, limit time.Duration) error {
	wal, err := os.Lstat(path + "-wal")
	if err != nil {
		return err
	}
	if (changes{bytes: wal.Size()}).duration(mayHaveReflinks(path)) > limit {
		return errors.New("its WAL has become too large for the pause")
	}
	free, err := durable.Free(path)
	if err == nil && int64(free) < reservedSpace+2*wal.Size() {
		return ErrNoSpace
	}
	return err
}

// lockAsReader opens only the listed file, because a container may have replaced the path by a link or a device. The lock
// belongs to the open file description, so it ends with this process, but not when another descriptor is closed.
func lockAsReader(ctx context.Context, path string, listed fileID, checkpointDeadline time.Time) (*os.File, error) {
	handle, err := unix.Open(path, unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	defer unix.Close(handle) //nolint:errcheck // nothing was written
	var st unix.Stat_t
	if unix.Fstat(handle, &st) != nil || st.Mode&unix.S_IFMT != unix.S_IFREG || listed != (fileID{st.Dev, st.Ino}) {
		return nil, errors.New("its -shm file was replaced")
	}
	f, err := os.OpenFile(fmt.Sprint("/proc/self/fd/", handle), os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	holdReadMark(ctx, f, checkpointDeadline)
	ctx, cancel := context.WithTimeoutCause(ctx, sqliteLockTimeout, errors.New("a checkpoint has not finished in time"))
	defer cancel()
	err = await.Until(ctx, sqliteLockInterval, func() (bool, error) { return setReadLock(f, 0, unix.F_RDLCK) })
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// holdReadMark takes WAL_READ_LOCK(1), and waits until a checkpoint has reached its read mark. Later checkpoints then
// return at once. Otherwise each commit sorts the whole WAL before it fails on WAL_READ_LOCK(0) (walCheckpoint in wal.c).
// Only the speed of the commits depends on this, so it ignores errors.
func holdReadMark(ctx context.Context, shm *os.File, deadline time.Time) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	header := make([]byte, sqliteReadMarkOffset+4)
	field := func(offset int) uint32 { return binary.NativeEndian.Uint32(header[offset:]) }
	var lastFrame uint32
	lastCommit := time.Now()
	_ = await.Until(ctx, sqliteLockInterval, func() (bool, error) {
		isLocked, err := setReadLock(shm, 1, unix.F_RDLCK)
		if !isLocked {
			return false, err
		}
		if _, err := shm.ReadAt(header, 0); err != nil {
			return false, err
		}
		if frame := field(sqliteLastFrameOffset); frame != lastFrame {
			lastFrame = frame
			lastCommit = time.Now()
		}
		mark := field(sqliteReadMarkOffset)
		if mark == sqliteReadMarkUnused { // the next transaction sets it, unless it is locked
			_, err = setReadLock(shm, 1, unix.F_UNLCK)
		}
		return field(sqliteBackfilledOffset) >= mark || time.Since(lastCommit) > sqliteIdleTimeout, err
	})
}

// setReadLock changes WAL_READ_LOCK(n). It returns false while SQLite holds that lock exclusively.
func setReadLock(shm *os.File, n int64, kind int16) (bool, error) {
	err := unix.FcntlFlock(shm.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: kind, Start: sqliteReadLockOffset + n, Len: 1})
	if errors.Is(err, unix.EAGAIN) {
		return false, nil
	}
	return err == nil, err
}
