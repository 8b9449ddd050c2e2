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
	connectTimeout = 2 * time.Minute
	// The timeout of an upload is putTimeout, plus one second for each minUploadRate bytes.
	putTimeout    = 10 * time.Second
	minUploadRate = 32 << 10
)

// uploader ships to one store. It has at most one request in flight.
type uploader struct {
	store Store
	id    string // identifies the store to peers; empty until it is ready
	spool *spool
	// at is the store's position, counting spooled deltas as stored. It is nil while unknown.
	at     *position
	active bool
	// timeline is the ID of the timeline of at. While it is empty, uploads wait for a snapshot.
	timeline string
	audit    audit
	// gap is the time since which the deltas may lack a base snapshot. It is zero if they have a base.
	gap     time.Time
	next    time.Time // earliest time of the next upload
	retry   backoff   // for all requests except uploads
	started time.Time // start of the request in flight
	err     error
}

func (u *uploader) busy() bool { return !u.started.IsZero() }

// lacks reports whether the store may lack entries of the log.
func (s *session) lacks(u *uploader) bool {
	return u.at == nil || u.at.Last.Index < s.log.last() || u.at.Leadership != s.log.leadership()
}

// advance starts the next request to a store, if one is due.
func (s *session) advance(u *uploader) {
	s.assignRole(u)
	if u.busy() || !s.due(u.retry.until) {
		return
	}
	switch {
	case u.id == "":
		s.connect(u)
	case len(u.spool.waiting) > 0:
		if s.due(u.next) {
			s.uploadSpooled(u)
		}
	case !u.active || !s.lacks(u):
		u.err = nil
	case s.awaitsPeers():
	case u.at == nil:
		s.findHead(u)
	case u.timeline != "" && s.due(u.next):
		s.upload(u)
	}
}

// request runs work in another goroutine. If work succeeds, done runs in the session's goroutine.
func (s *session) request(u *uploader, timeout time.Duration, work func(context.Context) error, done func()) {
	u.started = time.Now()
	s.start(timeout, func(ctx context.Context) func() {
		err := work(ctx)
		return func() {
			u.started = time.Time{}
			s.setError(u, err)
			if err == nil {
				done()
			}
		}
	})
}

// setError records the result of a request, and updates the backoff. It logs only when a failure begins and ends.
func (s *session) setError(u *uploader, err error) {
	switch {
	case err != nil && u.err == nil:
		s.Log.Error("the log is not shipped", "store", u.store.URL(), "err", err)
	case err == nil && u.err != nil:
		s.Log.Info("the store is reachable again", "store", u.store.URL())
	}
	u.err = err
	switch {
	case err == nil:
		u.retry = backoff{}
	case !time.Now().Before(u.next), u.at == nil && len(u.spool.waiting) == 0:
		// Only uploads wait for u.next, so findHead needs its own backoff.
		u.retry.fail(maxRetryDelay)
	}
}

// connect checks that the store is ready, and reads its ID. A standby connects too, so that it can take over with
// one request.
func (s *session) connect(u *uploader) {
	id := ""
	s.request(u, connectTimeout, func(ctx context.Context) error {
		err := u.store.Ready(ctx)
		id = u.store.id()
		return err
	}, func() { u.id = id })
}

// findHead reads from the store which timeline the log continues, and how much of the log is stored.
func (s *session) findHead(u *uploader) {
	cluster := s.keys.cluster
	begin := s.log.chainStart()
	var own delta.OwnLog
	var head delta.Head
	s.request(u, connectTimeout, func(ctx context.Context) error {
		trusted, err := s.Trusted(ctx)
		if err != nil {
			return err
		}
		history, err := delta.ReadHistory(ctx, u.store.Store, cluster, delta.HistoryOptions{Trusted: trusted, Now: time.Now()})
		if err != nil {
			return err
		}
		s.inLoop(func() {
			own = s.ownLog(func(index uint64) (p delta.Point, ok bool) {
				s.inLoop(func() { p, ok = s.log.point(index) })
				return p, ok
			})
			own.Timeline = s.timelineIn(history)
		})
		if own.Timeline != "" {
			head, err = delta.FindHead(ctx, u.store.Store, cluster, trusted, own)
		}
		return err
	}, func() {
		found := head.Found && s.log.continues(head.After)
		u.at = begin
		u.timeline = own.Timeline
		if found {
			u.at = s.log.positionAt(head.After.Index)
		}
		if found && !head.NeedSnapshot {
			u.gap = time.Time{}
			return
		}
		s.Log.Info("no snapshot in the store leads to this log, so a new chain begins", "store", u.store.URL())
		u.gap = earliest(u.gap, time.Now())
		s.snapshots.requested = time.Now()
	})
}

func (s *session) upload(u *uploader) {
	from := s.log.resume(*u.at)
	if from == nil {
		u.at, u.gap = nil, s.waitingSince(u)
		s.findHead(u)
		return
	}
	u.at = from
	if !s.lacks(u) {
		return
	}
	begin := time.Now()
	p, err := s.encryptNext(u, *from)
	if errors.Is(err, unlock.ErrCannotDecrypt) {
		if s.keys.loading {
			return
		}
		if s.keys.err != nil {
			err = fmt.Errorf("the log has a new key: %w", s.keys.err)
		} else { // the key is permanently lost: only a snapshot can cover the entry
			u.at, u.gap, s.snapshots.requested = s.log.chainStart(), s.waitingSince(u), begin
		}
	}
	if err != nil {
		s.setError(u, err)
		return
	}
	timeline := u.timeline
	u.next = begin.Add(s.Every)
	s.put(u, p.name, p.data, func() {
		if u.timeline == timeline {
			u.moveTo(p.end)
		}
	})
}

func (s *session) put(u *uploader, name delta.Name, data []byte, done func()) {
	s.freeMemory(len(data))
	timeout := putTimeout + time.Duration(len(data)/minUploadRate)*time.Second
	s.request(u, timeout, func(ctx context.Context) error { return delta.Put(ctx, u.store.Store, name, data) }, func() {
		s.Log.Debug("shipped", "store", u.store.URL(), "first", name.First, "last", name.Last, "merged", name.Merged, "bytes", len(data))
		done()
	})
}

// moveTo keeps the position that is further: a peer or the spool may have overtaken
// an upload.
func (u *uploader) moveTo(p *position) {
	if u.at == nil || reaches(p, u.at.Leadership, u.at.Last.Index) {
		u.at = p
	}
}

// waitingSince returns the time of the oldest write that cannot be recovered from the store, or the
// zero time if there is none.
func (s *session) waitingSince(u *uploader) time.Time {
	since := u.gap
	if len(u.spool.waiting) > 0 {
		since = earliest(since, u.spool.waiting[0].From)
	}
	if u.at != nil && s.lacks(u) {
		since = earliest(since, s.log.seen(u.at.Last.Index+1))
	}
	return since
}

// earliest returns the earlier of two times, ignoring a zero time.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}
