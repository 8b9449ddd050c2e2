package ship

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const (
	// auditInterval is how often the active shipper checks that a recovery would work.
	auditInterval = time.Minute
	// maxRepairDelay limits the delay between snapshots that do not fix a problem, as in a store that
	// deletes each object at once.
	maxRepairDelay = time.Hour
	// rivalAlarm is how long another timeline counts as live after its last write.
	rivalAlarm = time.Hour
)

// audit is the state of the periodic check of one store. It runs concurrently with the uploads.
type audit struct {
	next      time.Time
	running   bool
	checked   bool          // see checkManager
	repair    time.Duration // the delay after the next repair
	merge     backoff       // for snapshots that resolve duplicates of the timeline
	trusted   []string      // the verifiers that the manifests were checked against
	manifests map[snapshot.Name]*snapshot.Manifest
	// err is the error of the last check, and conflict is the conflict that it found.
	err      error
	conflict *rpc.TimelineConflict
}

// startAudit compares the store with the uploader's position.
func (s *session) startAudit(u *uploader) {
	a := &u.audit
	if !u.active {
		*a = audit{next: time.Now().Add(auditInterval)}
	}
	isSettled := u.works() && u.gap.IsZero() && len(u.spool.waiting) == 0
	if a.running || s.ending || !isSettled || !s.due(a.next) {
		return
	}
	a.running = true
	at := *u.at
	timeline := u.timeline
	cache := a.manifests
	before := a.trusted
	s.start(connectTimeout, func(ctx context.Context) func() {
		var history *delta.History
		trusted, err := s.Trusted(ctx)
		if cache == nil || !slices.Equal(trusted, before) {
			cache = map[snapshot.Name]*snapshot.Manifest{}
		}
		if err == nil {
			history, err = delta.ReadHistory(ctx, u.store.Store, s.keys.cluster, delta.HistoryOptions{
				Trusted: trusted, Now: time.Now(), Period: delta.RivalPeriod, Cache: cache,
			})
		}
		return func() {
			a.running, a.next, a.manifests, a.trusted = false, time.Now().Add(auditInterval), cache, trusted
			if a.err = err; err != nil {
				a.err = fmt.Errorf("check that the log can be recovered: %w", err)
			} else if u.timeline == timeline && u.works() && u.gap.IsZero() {
				s.endAudit(u, history, at)
			}
		}
	})
}

// endAudit acts on a history. at is the position from before it was read.
func (s *session) endAudit(u *uploader, h *delta.History, at position) {
	a := &u.audit
	own := s.ownLog(s.log.point)
	s.noteTrust(a.trusted)
	if verifier, _ := snapshot.VerifierOf(s.Signer); len(a.trusted) > 0 && !slices.Contains(a.trusted, verifier) {
		a.err = fmt.Errorf("a recovery would reject the log that this manager ships, because it is %w", snapshot.ErrUntrusted)
		return
	}
	t := h.Get(u.timeline)
	if reason := s.whyUnrecoverable(t, own, at); reason != "" {
		s.Log.Warn("the shipped log cannot be recovered, so a new snapshot will be taken", "store", u.store.URL(), "reason", reason)
		u.at = s.log.chainStart()
		u.timeline = ""
		u.gap = time.Now()
		s.snapshots.requested = time.Now()
		a.repair = min(max(2*a.repair, auditInterval), maxRepairDelay)
		s.snapshots.retry.until = time.Now().Add(a.repair - auditInterval)
		a.next = time.Now().Add(auditInterval / 6) // the snapshot may begin a timeline that competes with another
		return
	}
	a.repair = 0
	s.checkManager(a, t.Newest())
	if len(h.Duplicates(t.Timeline, own)) == 0 {
		a.merge = backoff{}
	} else if !time.Now().Before(a.merge.until) {
		s.snapshots.reason = "another timeline has the same history"
		a.merge.fail(maxRepairDelay)
		return
	}
	conflict, overtaken := findConflict(h, t)
	if conflict != nil && a.conflict == nil {
		s.Log.Warn("another swarm with this cluster ID writes to the store", "store", u.store.URL(), "timeline", conflict.Timeline)
	}
	// A log that is behind its own timeline either lags, or is idle while a copy of the swarm
	// continues that timeline.
	a.conflict = conflict
	if overtaken || t.Compare(own) == delta.Behind {
		s.touch()
	}
}

// checkManager requests a snapshot if the manager of the newest snapshot may have been removed. It
// does so once for each takeover, because a shipper sees later removals in its log.
func (s *session) checkManager(a *audit, newest *snapshot.Manifest) {
	node := newest.Contents.NodeID
	checked := a.checked
	if a.checked = true; checked || s.Peers == nil || node == s.nodeID() {
		return
	}
	s.start(peerTimeout, func(ctx context.Context) func() {
		answers := slices.ContainsFunc(s.Peers(ctx), func(p rpc.ShippingStatus) bool { return p.NodeID == node })
		return func() {
			if !answers {
				s.snapshots.reason = "the manager of the newest snapshot may have been removed"
			}
		}
	})
}

// whyUnrecoverable returns "" if a recovery from the timeline reaches the position. t may be nil.
func (s *session) whyUnrecoverable(t *delta.Timeline, own delta.OwnLog, at position) string {
	switch {
	case t == nil:
		return "the store has no good snapshot of this timeline"
	case t.Compare(own) == delta.Diverges:
		return "a copy of this swarm has written to its timeline"
	case !t.Reaches(at.Last):
		return fmt.Sprintf("the deltas after %s do not reach index %d", t.Newest().Name, at.Last.Index)
	case slices.ContainsFunc(s.Recipients.Names(), func(name string) bool { return !slices.Contains(t.Newest().Recipients, name) }):
		return fmt.Sprintf("%s is not encrypted to all recipients", t.Newest().Name)
	}
	return ""
}

// findConflict looks for another timeline that is live, or that keeps t from being the latest.
// overtaken means that t needs a new write to show that it is live.
func findConflict(h *delta.History, t *delta.Timeline) (conflict *rpc.TimelineConflict, overtaken bool) {
	live := h.Unended()
	latest, _ := h.Latest() // nil if that is ambiguous
	for _, other := range live {
		if other == t {
			continue
		}
		overtaken = overtaken || !slices.Contains(live, t) || !t.Until.After(other.Until)
		if latest != t || time.Since(other.Until) < rivalAlarm {
			conflict = &rpc.TimelineConflict{
				Timeline: other.ID, Hostname: other.Newest().Hostname, Until: other.Until, Displaces: latest != t,
				Own: t.ID, OwnHostname: t.Newest().Hostname,
			}
		}
	}
	return conflict, overtaken
}

// touch writes to the swarm. A write needs a quorum, so the shipped entry shows that the timeline is
// live.
func (s *session) touch() {
	if s.Touch == nil {
		return
	}
	s.start(leaderTimeout, func(ctx context.Context) func() {
		if err := s.Touch(ctx); err != nil {
			s.Log.Warn("cannot write to the swarm to show that its timeline is live", "err", err)
		}
		return func() {}
	})
}

// ownLog describes the log as it is now.
func (s *session) ownLog(point func(uint64) (delta.Point, bool)) delta.OwnLog {
	committed, _ := s.log.point(s.log.commit())
	return delta.OwnLog{
		First: s.log.FirstIndex(), Last: s.log.last(), Point: point,
		Committed: committed, Written: s.log.written(), Leadership: s.log.leadership(), Node: s.nodeID(),
	}
}

// timelineIn returns the ID of the timeline that the log continues. It returns "" if only a snapshot
// can determine the ID: a snapshot reads the whole state, including the label of a recovery.
func (s *session) timelineIn(h *delta.History) string {
	own := s.ownLog(s.log.point)
	s.snapshots.barrier = slices.ContainsFunc(h.Timelines, func(t *delta.Timeline) bool { return t.Compare(own) == delta.Behind })
	if t := h.Continued(own); t != nil && !s.log.recoveredAfter(t.Newest().Contents.Commit, t.ID, t.Recovery) {
		return t.ID
	}
	if t := h.Get(s.timeline); t != nil && t.Compare(own) != delta.Diverges {
		return t.ID
	}
	return ""
}
