package ship

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/delta"
)

// diskReserve is how many bytes the spool leaves free: the raft log may be on the same disk.
const diskReserve = 256 << 20

var errSpoolFull = errors.New("the spool is full")

// spool keeps encrypted deltas for one store. While a store is unavailable, entries wait in the log
// itself; only the entries that dockerd removes from the log are spooled.
type spool struct {
	dir       *file.Store
	waiting   []delta.Stored // the oldest first
	freeBytes int64          // below the configured maximum
}

func openSpool(ctx context.Context, root string, to Store, freeBytes int64) (*spool, error) {
	digest := sha256.Sum256([]byte(to.address()))
	s := &spool{dir: file.New(filepath.Join(root, fmt.Sprintf("deltas-%x", digest[:8]))), freeBytes: freeBytes}
	for object, err := range s.dir.List(ctx, "") {
		if err != nil {
			return nil, fmt.Errorf("read the spool: %w", err)
		}
		if name, err := delta.ParseName(object.Name); err == nil {
			s.waiting = append(s.waiting, delta.Stored{Name: name, Size: object.Size})
			s.freeBytes = s.freeBytes - object.Size
		}
	}
	return s, nil
}

func (s *spool) push(ctx context.Context, p encryptedDelta) error {
	size := int64(len(p.data))
	if size > s.freeBytes {
		return errSpoolFull
	}
	if err := s.dir.Ready(ctx); err != nil {
		return err
	}
	if free, err := s.dir.Free(); err == nil && free < uint64(size)+diskReserve {
		return fmt.Errorf("%w: its disk has %s left", errSpoolFull, units.MiB(free))
	}
	if err := delta.Put(ctx, s.dir, p.name, p.data); err != nil {
		return err
	}
	s.waiting = append(s.waiting, delta.Stored{Name: p.name, Size: size})
	s.freeBytes = s.freeBytes - size
	return nil
}

func (s *spool) readOldest(ctx context.Context) ([]byte, error) {
	r, err := s.dir.Get(ctx, s.waiting[0].String())
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return textfile.ReadAllUpTo(r, s.waiting[0].String(), delta.MaxObject)
}

func (s *spool) dropOldest(ctx context.Context) error {
	oldest := s.waiting[0]
	s.waiting = s.waiting[1:]
	s.freeBytes = s.freeBytes + oldest.Size
	return s.dir.Delete(ctx, oldest.String())
}

func (s *session) uploadSpooled(u *uploader) {
	drop := func() {
		if err := u.spool.dropOldest(s.ctx); err != nil {
			s.Log.Warn("a delta cannot be removed from the spool", "err", err)
		}
	}
	data, err := u.spool.readOldest(s.ctx)
	if err != nil {
		s.Log.Error("a delta in the spool is lost; the next snapshot will close the gap", "store", u.store.URL(), "err", err)
		u.gap = s.waitingSince(u)
		s.snapshots.requested = time.Now()
		drop()
		return
	}
	u.next = time.Now().Add(s.Every)
	s.put(u, u.spool.waiting[0].Name, data, drop)
}

// releaseSegments closes the segments that dockerd has removed. At most one segment stays open until
// each working store has merged it, because open segments fill dockerd's disk.
func (s *session) releaseSegments() {
	removed, kept := s.log.Removed()
	oldest := s.log.commit()
	needed := false
	for _, u := range s.uploaders {
		if u.at == nil {
			oldest = 0
			continue
		}
		if u.timeline == "" { // it waits for a snapshot, which gives it a new position
			continue
		}
		oldest = min(oldest, u.at.Merged, u.at.Committed.Index)
		switch {
		case removed == 0 || u.at.Merged >= kept:
		case removed == 1 && u.err == nil:
			needed = true
		case u.active:
			s.spoolUpTo(u, kept)
		}
	}
	s.log.forget(max(oldest, s.log.FirstIndex()))
	if removed > 0 && !needed {
		s.log.Release()
	}
}

func (s *session) spoolUpTo(u *uploader, index uint64) {
	for from := s.log.resume(*u.at); from != nil && from.Merged < min(index, s.log.commit()); from = u.at {
		p, err := s.encrypt(u, *from, true, s.maxBatchBytes())
		if err == nil {
			err = u.spool.push(s.ctx, p)
		}
		if err != nil {
			s.Log.Error("log entries were compacted before they reached the store; the next snapshot will close the gap",
				"store", u.store.URL(), "after", from.Last.Index, "err", err)
			u.at, u.gap = nil, earliest(s.waitingSince(u), time.Now())
			return
		}
		u.at = p.end
	}
}
