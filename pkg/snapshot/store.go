package snapshot

import (
	"context"
	"errors"
	"io"
	"iter"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/swarmdr/swarmdr/internal/sys/units"
)

var (
	// ErrExist is returned by Store.Put for a name that is taken.
	ErrExist = errors.New("object exists")
	// ErrNotExist is returned by Store.Get, and by Find and Load.
	ErrNotExist = errors.New("no such snapshot")
	// ErrLocked is returned by Store.Delete for a locked object, and by Locker.Lock for a time before
	// the current lock expires.
	ErrLocked = errors.New("object is locked")
	// ErrNoLock is returned by Locker.Lock when the store has no locks.
	ErrNoLock = errors.New("the store does not lock objects")
)

// Store keeps named objects. A name consists of slash-separated parts made of letters, digits, '.',
// '_' and '-'. A prefix of a name is not itself an object. A Store is safe for concurrent use. Every
// implementation passes snapshottest.Run.
type Store interface {
	// URL names the store without credentials.
	URL() string
	// Ready returns an error if the store cannot be written to now. It runs before dockerd is stopped
	// for a backup, and leaves nothing behind.
	Ready(ctx context.Context) error
	// Put calls fill once and stores what it wrote. The object is durable and
	// complete when Put returns nil, and absent when fill fails or the process is
	// killed. If the name is taken, Put returns ErrExist and keeps the old object.
	Put(ctx context.Context, name string, fill func(io.Writer) error) error
	// Get opens an object. It returns ErrNotExist if there is none.
	Get(ctx context.Context, name string) (io.ReadCloser, error)
	// List yields the objects whose name begins with prefix, in order of their
	// names.
	List(ctx context.Context, prefix string) iter.Seq2[Object, error]
	// Delete removes an object. A missing object is not an error. For a locked object, it returns
	// ErrLocked and removes nothing, but see IsMarker.
	Delete(ctx context.Context, name string) error
}

// Locker is a Store that can protect objects from deletion until a given time, even from users with
// permission to delete. It is safe for concurrent use.
type Locker interface {
	// Lock protects an object until the given time, at least to the second. It can
	// extend a lock but not shorten it: that is ErrLocked. ErrNoLock means that
	// the store has no locks, ErrNotExist that there is no such object.
	Lock(ctx context.Context, name string, until time.Time) error
	// LockedUntil returns the zero time for an object without a lock, LegalHold for
	// one whose lock has no end, and ErrNotExist if there is no such object.
	LockedUntil(ctx context.Context, name string) (time.Time, error)
}

// LegalHold returns the time that stands for a lock without an end. It is later than the end of any other lock.
func LegalHold() time.Time { return time.Date(9999, time.January, 1, 0, 0, 0, 0, time.UTC) }

// DescribeLock returns the words that follow "locked", for a time from Locker.LockedUntil.
func DescribeLock(until time.Time) string {
	if until.Equal(LegalHold()) {
		return "by a legal hold"
	}
	return "until " + units.Timestamp(until)
}

// Object describes a stored object. Size is in bytes.
type Object struct {
	Name     string
	Size     int64
	Modified time.Time
	// ETag changes with the contents. It is empty if the store lists none, and need not be a checksum.
	ETag string
}

// maxRequests is the number of concurrent reads. It is high enough to hide the latency of a distant
// store, but kept low because a manifest may take 16 MiB.
const maxRequests = 8

// inParallel calls request for 0 to n-1 and waits for all calls. Callers keep an
// error for each index, so one failure does not cancel the other requests.
func inParallel(n int, request func(i int)) {
	var g errgroup.Group
	g.SetLimit(maxRequests)
	for i := range n {
		g.Go(func() error { request(i); return nil })
	}
	_ = g.Wait()
}
