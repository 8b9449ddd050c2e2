package ship

import (
	"time"

	"github.com/swarmdr/swarmdr/pkg/delta"
)

// Small deltas are merged when they reach one of these thresholds.
const (
	mergeEntries = 5000
	mergeBytes   = delta.BatchSize
	mergeAge     = time.Hour
)

// encryptedDelta is an encrypted delta, and the position of a store after its upload.
type encryptedDelta struct {
	name delta.Name
	data []byte
	end  *position
}

// maxBatchBytes is how many bytes of new entries one upload takes. It grows with the interval, so that
// a long interval keeps up with the log.
func (s *session) maxBatchBytes() int {
	return delta.BatchSize * min(max(int(s.Every/time.Second), 1), 8)
}

// encryptNext encrypts the next upload. It keeps the upload small for a store that has just failed:
// encrypting the whole backlog for each attempt would become increasingly expensive.
func (s *session) encryptNext(u *uploader, from position) (encryptedDelta, error) {
	const probeBytes = 256 << 10
	switch {
	case u.err != nil:
		return s.encrypt(u, from, false, probeBytes)
	case s.mergeIsDue(from) && s.mergeDelaysNothing(from):
		if p, err := s.encrypt(u, from, true, min(from.Unmerged, mergeBytes)+s.maxBatchBytes()); err == nil {
			return p, nil
		}
		from.Merged, from.Unmerged = from.Last.Index, 0 // the small deltas stay as they are
	}
	return s.encrypt(u, from, false, s.maxBatchBytes())
}

func (s *session) mergeIsDue(p position) bool {
	removed, kept := s.log.Removed()
	isLarge := s.log.last()-p.Merged >= mergeEntries || p.Unmerged >= mergeBytes
	hasLostUnmerged := removed > 0 && p.Merged < kept
	return isLarge || time.Since(s.log.seen(p.Merged+1)) >= mergeAge || hasLostUnmerged
}

// mergeDelaysNothing reports whether a merged delta can take the place of a small one. A merged delta
// contains only committed entries, so the uncommitted entries must be recent enough to wait.
func (s *session) mergeDelaysNothing(p position) bool {
	commit := s.log.commit()
	if s.ending || commit < p.Last.Index || commit == p.Merged {
		return false
	}
	return commit == s.log.last() || time.Since(s.log.seen(commit+1)) < min(s.Every/4, time.Second)
}

// encrypt encrypts about limit bytes of the entries that follow a position. At least one such entry must
// exist.
func (s *session) encrypt(u *uploader, from position, merged bool, limit int) (p encryptedDelta, err error) {
	batch := delta.Batch{Prev: from.Last, Leadership: s.log.leadership(), Merged: merged, Timeline: u.timeline}
	last := s.log.last()
	if merged {
		s.freeMemory(from.Unmerged)
		batch.Prev, _ = s.log.point(from.Merged)
		last = s.log.commit()
	}
	size := 0
	if batch.Entries, size, err = s.log.entries(batch.Prev.Index+1, last, limit); err != nil {
		return p, err
	}
	s.freeMemory(size)
	if committed, ok := s.log.point(min(s.log.commit(), batch.Prev.Index+uint64(len(batch.Entries)))); ok {
		batch.Committed = committed
	}
	if p.name, p.data, err = s.keys.sealer.Seal(batch); err != nil {
		return p, err
	}
	p.end = s.log.positionAt(max(p.name.Last, from.Last.Index))
	p.end.Merged = p.name.Last
	if !merged {
		p.end.Merged = from.Merged
		p.end.Unmerged = from.Unmerged + size
	}
	s.log.findRemoval(from.Last.Index+1, min(p.name.Last, s.log.initial))
	return p, nil
}

// freeMemory frees memory before each copy of a large delta.
func (s *session) freeMemory(deltaBytes int) {
	if s.FreeMemory != nil && deltaBytes >= delta.BatchSize/2 {
		s.FreeMemory()
	}
}
