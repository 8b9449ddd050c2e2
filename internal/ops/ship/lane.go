package ship

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

const (
	connectLimit = 2 * time.Minute
	// An upload has putLimit, and a second more for each slowestUpload bytes.
	putLimit      = 10 * time.Second
	slowestUpload = 32 << 10
)

// lane is the way to one store. It has one request under way at most.
type lane struct {
	store Store
	id    string // names the store to peers; empty until it is ready
	spool *spool
	// at counts what is in the spool as stored. It is nil while it is not known.
	at     *position
	active bool
	// gap is since when the deltas may follow from no snapshot, zero if they do.
	gap     time.Time
	next    time.Time // of the next upload, at the earliest
	retry   backoff   // of everything but uploads
	started time.Time // of the request under way
	err     error
}

func (l *lane) busy() bool { return !l.started.IsZero() }

// lacks reports whether the store may lack entries of the log.
func (s *session) lacks(l *lane) bool {
	return l.at == nil || l.at.Last.Index < s.log.last() || l.at.Leadership != s.log.leadership()
}

// advance starts the next request to a store, if one is due.
func (s *session) advance(l *lane) {
	s.assignRole(l)
	if l.busy() || !s.due(l.retry.until) {
		return
	}
	switch {
	case l.id == "":
		s.connect(l)
	case len(l.spool.waiting) > 0:
		if s.due(l.next) {
			s.uploadSpooled(l)
		}
	case !l.active || !s.lacks(l):
		l.err = nil
	case s.awaitsPeers():
	case l.at == nil:
		s.findHead(l)
	case s.due(l.next):
		s.upload(l)
	}
}

// request runs work beside the session, and then done within it if work succeeded.
func (s *session) request(l *lane, limit time.Duration, work func(context.Context) error, done func()) {
	l.started = time.Now()
	s.start(limit, func(ctx context.Context) func() {
		err := work(ctx)
		return func() {
			l.started = time.Time{}
			if s.setError(l, err); err == nil {
				done()
			}
		}
	})
}

// setError logs only when a failure begins and ends.
func (s *session) setError(l *lane, err error) {
	switch {
	case err != nil && l.err == nil:
		s.Log.Error("the log is not shipped", "store", l.store.URL(), "err", err)
	case err == nil && l.err != nil:
		s.Log.Info("the store answers again", "store", l.store.URL())
	}
	switch l.err = err; {
	case err == nil:
		l.retry = backoff{}
	case !time.Now().Before(l.next), l.at == nil && len(l.spool.waiting) == 0:
		// Only an upload waits for l.next, and findHead is none.
		l.retry.fail(longestRetry)
	}
}

// connect prepares a standby too, so that it can take over with one request.
func (s *session) connect(l *lane) {
	id := ""
	s.request(l, connectLimit, func(ctx context.Context) error {
		err := l.store.Ready(ctx)
		id = l.store.id()
		return err
	}, func() { l.id = id })
}

// findHead asks the store how far it has the log.
func (s *session) findHead(l *lane) {
	cluster, begin := s.keys.cluster, s.log.chainStart()
	own := delta.OwnLog{First: s.log.FirstIndex(), Last: s.log.last(), Point: func(index uint64) (p delta.Point, ok bool) {
		s.inLoop(func() { p, ok = s.log.point(index) })
		return p, ok
	}}
	var head delta.Head
	s.request(l, connectLimit, func(ctx context.Context) error {
		trusted, err := s.Trusted()
		if err == nil {
			head, err = delta.FindHead(ctx, l.store.Store, cluster, trusted, own)
		}
		return err
	}, func() {
		found := head.Found && s.log.continues(head.After)
		if l.at = begin; found {
			l.at = s.log.positionAt(head.After.Index)
		}
		if found && !head.NeedSnapshot {
			l.gap = time.Time{}
			return
		}
		s.Log.Info("no snapshot in the store leads to this log: a new chain begins", "store", l.store.URL())
		l.gap = earliest(l.gap, time.Now())
		s.snapshots.requested = time.Now()
	})
}

func (s *session) upload(l *lane) {
	from := s.log.resume(*l.at)
	if from == nil {
		l.at, l.gap = nil, s.waitingSince(l)
		s.findHead(l)
		return
	}
	if l.at = from; !s.lacks(l) {
		return
	}
	begin := time.Now()
	p, err := s.sealNext(*from, l.err == nil)
	if errors.Is(err, unlock.ErrCannotDecrypt) {
		if s.keys.loading {
			return
		}
		if s.keys.err != nil {
			err = fmt.Errorf("the log has a new key: %w", s.keys.err)
		} else { // the key is gone for good: only a snapshot leads past the entry
			l.at, l.gap, s.snapshots.requested = s.log.chainStart(), s.waitingSince(l), begin
		}
	}
	if err != nil {
		s.setError(l, err)
		return
	}
	l.next = begin.Add(s.Every)
	s.put(l, p.name, p.data, func() { l.moveTo(p.end) })
}

func (s *session) put(l *lane, name delta.Name, data []byte, done func()) {
	s.freeMemory(len(data))
	limit := putLimit + time.Duration(len(data)/slowestUpload)*time.Second
	s.request(l, limit, func(ctx context.Context) error { return delta.Put(ctx, l.store.Store, name, data) }, func() {
		s.Log.Debug("shipped", "store", l.store.URL(), "first", name.First, "last", name.Last, "merged", name.Merged, "bytes", len(data))
		done()
	})
}

// moveTo keeps the position that is further: a peer or the spool may have overtaken
// an upload.
func (l *lane) moveTo(p *position) {
	if l.at == nil || reaches(p, l.at.Leadership, l.at.Last.Index) {
		l.at = p
	}
}

// waitingSince returns when the oldest write appeared that cannot be recovered from
// the store, the zero time if there is none.
func (s *session) waitingSince(l *lane) time.Time {
	since := l.gap
	if len(l.spool.waiting) > 0 {
		since = earliest(since, l.spool.waiting[0].From)
	}
	if l.at != nil && s.lacks(l) {
		since = earliest(since, s.log.seen(l.at.Last.Index+1))
	}
	return since
}

// earliest ignores a zero time.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
