package ship

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

const (
	// A chain gets a new snapshot after chainEntries entries, which bounds a replay, or with the first
	// write after a maximum age, which lets old deltas expire.
	chainEntries = 100_000
	chainAge     = 24 * time.Hour

	snapshotTimeout       = time.Hour
	maxSnapshotRetryDelay = 5 * time.Minute
)

// snapshots is the state that decides when a hot snapshot is due.
type snapshots struct {
	// index and at refer to the last snapshot, or to the start of the session.
	index uint64
	at    time.Time
	// trust is the value of credentials.trust at the last snapshot: a recovery takes the node's keys
	// from a snapshot.
	trust string
	// readers is a digest of the recipients and trusted signers at the last snapshot, and wanted is
	// their current digest. Older deltas may be unusable after a change.
	readers, wanted string
	requested       time.Time // a snapshot that began earlier does not close a gap
	barrier         bool      // the store has entries beyond this log
	reason          string    // why an audit requested a snapshot
	running         bool
	retry           backoff
	err             error
}

func (s *session) trustFile() string { return filepath.Join(s.StateDir, "shipping-trust") }

// openSnapshots keeps track of the unlock key and the CA, which may change while no shipper runs.
func (s *session) openSnapshots(ctx context.Context) error {
	trust, err := textfile.Read(s.trustFile())
	if errors.Is(err, fs.ErrNotExist) {
		trust = []byte(s.keys.trust)
		err = durable.WriteFile(s.trustFile(), trust, 0o600)
	}
	readers, _ := textfile.Read(s.readersFile()) // without the file, noteTrust assumes no change
	s.snapshots = snapshots{at: time.Now(), trust: string(trust), readers: string(readers), wanted: string(readers)}
	if trusted, err := s.Trusted(ctx); err == nil { // otherwise each request reports the error
		s.noteTrust(trusted)
	}
	return err
}

func (s *session) readersFile() string { return filepath.Join(s.StateDir, "shipping-readers") }

// noteTrust records the current recipients and trusted signers.
func (s *session) noteTrust(trusted []string) {
	n := &s.snapshots
	n.wanted = fmt.Sprintf("%x\n", sha256.Sum256(fmt.Append(nil, slices.Sorted(slices.Values(slices.Concat(s.Recipients.Names(), trusted))))))
	if n.readers == "" && durable.WriteFile(s.readersFile(), []byte(n.wanted), 0o600) == nil {
		n.readers = n.wanted
	}
}

// snapshotReason returns why a snapshot is due, or "" if none is.
func (s *session) snapshotReason() string {
	n := &s.snapshots
	since := max(n.index, s.log.initial)
	switch {
	case slices.ContainsFunc(s.uploaders, func(u *uploader) bool { return u.works() && (!u.gap.IsZero() || u.timeline == "") }):
		return "a new chain needs a base snapshot"
	case !slices.ContainsFunc(s.uploaders, (*uploader).works):
		return ""
	case n.trust != s.keys.trust:
		return "the unlock key or the CA changed"
	case n.readers != n.wanted:
		return "the recipients or the trusted signers changed"
	case n.reason != "":
		return n.reason
	case s.log.removal > n.index:
		return "a manager was removed"
	case s.log.last() >= since+chainEntries || s.log.seen(s.log.last()).Sub(n.at) >= chainAge:
		return "the chain has reached its maximum length"
	}
	return ""
}

// works reports whether this manager ships to the store without errors.
func (u *uploader) works() bool { return u.active && u.at != nil && u.err == nil }

func (s *session) startSnapshot() {
	n := &s.snapshots
	reason := s.snapshotReason()
	if reason == "" || n.running || s.ending || !s.due(n.retry.until) {
		return
	}
	n.running = true
	made := snapshots{index: s.log.last(), at: time.Now(), trust: s.keys.trust, readers: n.wanted}
	begin := s.log.chainStart()
	barrier := n.barrier
	s.start(snapshotTimeout, func(ctx context.Context) func() {
		// The log of an isolated manager must not become the latest snapshot.
		if _, err := s.Leader(ctx); err != nil {
			return func() { s.endSnapshot(err, maxRetryDelay) }
		}
		s.Log.Info("hot snapshot started", "reason", reason)
		timeline, stored, err := s.Snapshot(ctx, barrier)
		return func() {
			if len(stored) > 0 {
				n.barrier = n.barrier && !barrier
				n.reason = ""
				s.enterTimeline(timeline, begin, made.at)
				err = errors.Join(err, s.recordSnapshot(made, stored))
			}
			s.endSnapshot(err, maxSnapshotRetryDelay)
		}
	})
}

// enterTimeline moves the uploaders to the timeline of a snapshot, which began at the position
// begin and the time at.
func (s *session) enterTimeline(timeline string, begin *position, at time.Time) {
	s.timeline = timeline
	for _, u := range s.uploaders {
		if u.at != nil && u.timeline != timeline {
			u.at, u.timeline, u.gap = new(*begin), timeline, earliest(u.gap, at)
		}
	}
}

func (s *session) recordSnapshot(made snapshots, stored []string) error {
	n := &s.snapshots
	n.index = made.index
	n.at = made.at
	n.trust = made.trust
	n.readers = made.readers
	for _, u := range s.uploaders {
		if u.at != nil && slices.Contains(stored, u.store.URL()) && !made.at.Before(n.requested) {
			u.gap = time.Time{}
		}
	}
	s.Log.Info("hot snapshot stored")
	return errors.Join(durable.WriteFile(s.trustFile(), []byte(n.trust), 0o600), durable.WriteFile(s.readersFile(), []byte(n.readers), 0o600))
}

func (s *session) endSnapshot(err error, maxDelay time.Duration) {
	n := &s.snapshots
	n.running = false
	if err == nil {
		n.err = nil
		n.retry = backoff{}
		return
	}
	if n.err == nil {
		s.Log.Error("hot snapshot failed", "err", err)
	}
	n.err = fmt.Errorf("take a snapshot: %w", err)
	n.retry.fail(maxDelay)
}
