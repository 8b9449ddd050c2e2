package ship

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/pkg/delta"
)

// diskReserve is how many bytes the spool leaves free: the engine's log may lie on the
// same disk.
const diskReserve = 256 << 20

var errSpoolFull = errors.New("the spool is full")

// spool keeps sealed deltas for one store. While a store is away, entries wait in the
// log itself; only those that the engine removes from it come here.
type spool struct {
	dir     *file.Store
	waiting []delta.Stored // the oldest first
	room    int64          // in bytes
}

func openSpool(ctx context.Context, root string, to Store, room int64) (*spool, error) {
	digest := sha256.Sum256([]byte(to.address()))
	s := &spool{dir: file.New(filepath.Join(root, fmt.Sprintf("deltas-%x", digest[:8]))), room: room}
	for object, err := range s.dir.List(ctx, "") {
		if err != nil {
			return nil, fmt.Errorf("read the spool: %w", err)
		}
		if name, err := delta.ParseName(object.Name); err == nil {
			s.waiting, s.room = append(s.waiting, delta.Stored{Name: name, Size: object.Size}), s.room-object.Size
		}
	}
	return s, nil
}

func (s *spool) push(ctx context.Context, p parcel) error {
	size := int64(len(p.data))
	if size > s.room {
		return errSpoolFull
	}
	if err := s.dir.Ready(ctx); err != nil {
		return err
	}
	if free, err := s.dir.Free(); err == nil && free < uint64(size)+diskReserve {
		return fmt.Errorf("%w: its disk has %d MiB left", errSpoolFull, free>>20)
	}
	if err := delta.Put(ctx, s.dir, p.name, p.data); err != nil {
		return err
	}
	s.waiting, s.room = append(s.waiting, delta.Stored{Name: p.name, Size: size}), s.room-size
	return nil
}

func (s *spool) readOldest(ctx context.Context) ([]byte, error) {
	r, err := s.dir.Get(ctx, s.waiting[0].String())
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

func (s *spool) dropOldest(ctx context.Context) error {
	oldest := s.waiting[0]
	s.waiting, s.room = s.waiting[1:], s.room+oldest.Size
	return s.dir.Delete(ctx, oldest.String())
}

func (s *session) uploadSpooled(l *lane) {
	drop := func() {
		if err := l.spool.dropOldest(s.ctx); err != nil {
			s.Log.Warn("a delta cannot be removed from the spool", "err", err)
		}
	}
	data, err := l.spool.readOldest(s.ctx)
	if err != nil {
		s.Log.Error("a delta in the spool is lost: a snapshot will close the gap", "store", l.store.URL(), "err", err)
		l.gap, s.snapshots.requested = s.waitingSince(l), time.Now()
		drop()
		return
	}
	l.next = time.Now().Add(s.Every)
	s.put(l, l.spool.waiting[0].Name, data, drop)
}

// releaseSegments closes the segments that the engine has removed. One stays open until
// each store that works has merged it: no more, because they fill the engine's disk.
func (s *session) releaseSegments() {
	removed, kept := s.log.Removed()
	oldest, needed := s.log.commit(), false
	for _, l := range s.lanes {
		if l.at == nil {
			oldest = 0
			continue
		}
		oldest = min(oldest, l.at.Merged, l.at.Committed.Index)
		switch {
		case removed == 0 || l.at.Merged >= kept:
		case removed == 1 && l.err == nil:
			needed = true
		case l.active:
			s.spoolUpTo(l, kept)
		}
	}
	s.log.forget(max(oldest, s.log.FirstIndex()))
	if removed > 0 && !needed {
		s.log.Release()
	}
}

func (s *session) spoolUpTo(l *lane, index uint64) {
	for from := s.log.resume(*l.at); from != nil && from.Merged < min(index, s.log.commit()); from = l.at {
		p, err := s.seal(*from, true, s.batchLimit())
		if err == nil {
			err = l.spool.push(s.ctx, p)
		}
		if err != nil {
			s.Log.Error("entries leave the log before the store has them: a snapshot will close the gap",
				"store", l.store.URL(), "after", from.Last.Index, "err", err)
			l.at, l.gap = nil, earliest(s.waitingSince(l), time.Now())
			return
		}
		l.at = p.end
	}
}
