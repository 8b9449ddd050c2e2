package health

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// conflictPeriod is how long another timeline counts as live after its last write.
const conflictPeriod = time.Hour

// storeCheck compares stores with this manager. It is safe for concurrent use.
type storeCheck struct {
	cluster, dir        string
	trusted, recipients []string
	key                 func() (unlock.Key, error)
	// kitSigners are trusted by the kit alone, as after a rehearsal. A recovery would find their timelines.
	kitSigners []string
	// every is the configured interval of shipping, 0 if it is off.
	every time.Duration

	replaying sync.Mutex // the state may take hundreds of MB
}

// check returns what a recovery would find in a store, and the timeline of this manager. The timeline
// is nil if it is unknown, and need not be in the store.
func (c *storeCheck) check(ctx context.Context, store snapshot.Store) (quorum.Store, *snapshot.Timeline, error) {
	s := quorum.Store{URL: store.URL(), OnHost: isOnHost(store.URL(), c.dir)}
	o := delta.HistoryOptions{Trusted: slices.Concat(c.trusted, c.kitSigners), Now: time.Now(), Cache: map[snapshot.Name]*snapshot.Manifest{}}
	h, err := delta.ReadHistory(ctx, store, c.cluster, o)
	if s.Empty = err == nil && len(h.Timelines) == 0; err != nil || s.Empty {
		return s, nil, err
	}
	log, err := openLiveLog(c.dir, c.key)
	if err != nil {
		slog.Info("cannot compare the log with a store", "store", s.URL, "err", err)
		return s, nil, nil
	}
	defer log.Close()
	own := obviousTimeline(h, log.own())
	if own == nil || len(c.kitSigners) > 0 || (own.ID != snapshot.InitialTimeline && h.Get(own.ID).Until.Sub(own.Started) <= delta.RivalPeriod) {
		o.Period = delta.RivalPeriod // the newest snapshots may hide another timeline
		if h, err = delta.ReadHistory(ctx, store, c.cluster, o); err != nil {
			return s, nil, err
		}
	}
	if own == nil {
		if own, err = c.identify(ctx, h); err != nil {
			slog.Info("cannot find the timeline of the log", "store", s.URL, "err", err)
		}
	}
	if t := compareTimelines(&s, h, own); t != nil {
		c.compareContent(&s, t, log)
	}
	return s, own, nil
}

// obviousTimeline avoids a replay of the log in the usual case. It returns nil in all others.
func obviousTimeline(h *delta.History, log delta.OwnLog) *snapshot.Timeline {
	t, _ := h.Latest()
	if t == nil {
		return nil
	}
	relation := t.Compare(log)
	if relation == delta.Continues || (relation == delta.Unknown && len(h.Timelines) == 1 && t.ID == snapshot.InitialTimeline) {
		return &t.Timeline
	}
	return nil
}

// identify returns the timeline that a backup would get now.
func (c *storeCheck) identify(ctx context.Context, h *delta.History) (*snapshot.Timeline, error) {
	c.replaying.Lock()
	defer c.replaying.Unlock()
	key, _ := c.key() // a swarm without autolock needs no key
	dir, err := snapshot.VerifyLiveDir(c.dir, key)
	if err != nil {
		return nil, err
	}
	m := snapshot.Manifest{Created: time.Now()}
	if err := h.Identify(ctx, dir, &m); err != nil {
		return nil, err
	}
	if m.Timeline == nil {
		return &snapshot.Timeline{ID: snapshot.InitialTimeline}, nil
	}
	return m.Timeline, nil
}

// compareTimelines sets the fork and the conflict of s. It returns the stored part of the timeline
// own, or nil.
func compareTimelines(s *quorum.Store, h *delta.History, own *snapshot.Timeline) *delta.Timeline {
	latest, ambiguous := h.Latest()
	if own == nil {
		if live := h.Unended(); ambiguous != nil {
			s.Conflict = conflictWith(s.URL, nil, live[len(live)-1], true)
		}
		return nil
	}
	t := h.Get(own.ID)
	if parent := h.Get(own.Parent); parent != nil && own.ID != own.Recovery && !own.Original && own.Cause != delta.CauseForced {
		s.Fork = &quorum.Fork{
			At: own.Started, Emptied: own.Cause == delta.CauseEmptyLog,
			Timeline: parent.ID, Snapshot: string(parent.Newest().Name), Settled: t != nil && t == latest,
		}
	}
	s.Recovered = t == nil && (own.ID == own.Recovery || own.Cause == delta.CauseForced)
	for _, other := range h.Unended() {
		// The findings for a recovery and for a fork already cover the timeline that was left.
		isForkParent := s.Fork != nil && other.ID == own.Parent
		bothContinued := t != nil && other.Until.After(own.Started)
		left := s.Recovered || (isForkParent && !bothContinued)
		if displaces := t == nil || t != latest; other != t && !left && (displaces || time.Since(other.Until) < conflictPeriod) {
			s.Conflict = conflictWith(s.URL, t, other, displaces)
		}
	}
	return t
}

// conflictWith accepts nil for own.
func conflictWith(url string, own, other *delta.Timeline, displaces bool) *quorum.Conflict {
	c := &quorum.Conflict{Store: url, Timeline: other.ID, Hostname: other.Newest().Hostname, Until: other.Until, Displaces: displaces}
	if own != nil {
		c.Own = own.ID
		c.OwnHostname = own.Newest().Hostname
	}
	return c
}

// compareContent sets how far a recovery from t reaches, and whether the current keys can decrypt the
// backup.
func (c *storeCheck) compareContent(s *quorum.Store, t *delta.Timeline, log *liveLog) {
	newest := t.Newest()
	s.Timeline, s.Index = t.ID, t.Reach()
	for _, m := range t.Snapshots { // the newest may come from a lagging manager
		s.Index = max(s.Index, m.Contents.Index)
	}
	if s.Index >= t.Last {
		s.Until = t.Until
	}
	if log.opened && newest.Contents.KeyFingerprint != log.fingerprint {
		s.OldKey = newest.Contents.KeyFingerprint
	}
	for _, name := range c.recipients {
		if !slices.Contains(newest.Recipients, name) {
			s.MissingRecipients++
		}
	}
	if c.every == 0 {
		return
	}
	s.Shipping = &quorum.Shipping{Store: s.URL, Every: c.every, Index: s.Index, Displaced: s.IsDisplaced()}
	if log.End().Index > s.Index {
		s.Shipping.Unshipped = max(time.Since(log.firstWriteAfter(s.Index)), 1)
	}
	if s.Shipping.Unshipped > 2*c.every {
		s.Shipping.Error = "no shipper seems to run. Start or reload the agent, or run `swarmdr ship`"
	}
}

// isOnHost reports whether a store is a directory on the root file system, or on the swarm directory's
// file system. Any other file system is assumed to outlive the host.
func isOnHost(url, swarmDir string) bool {
	dir, ok := strings.CutPrefix(url, "file://")
	if !ok || mounts.Read().Of(dir).MayBlock() {
		return false
	}
	return sameDevice(dir, swarmDir) == nil || sameDevice(dir, "/") == nil
}
