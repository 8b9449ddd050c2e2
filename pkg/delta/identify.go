package delta

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// maxClockSkew is by how much the clocks of two managers may differ.
const maxClockSkew = 5 * time.Minute

// CauseEmptyLog is the cause of a timeline whose engine has lost its raft directory, and has
// started an empty swarm under the same IDs.
const CauseEmptyLog = "empty-log"

// witness is an entry that a timeline is known to have.
type witness struct {
	Point
	// committed is false for an entry that a later leader may have replaced.
	committed  bool
	leadership uint64
	written    time.Time // no earlier than the entry
	node       string
	raftID     string // of a snapshot's manager
}

func snapshotWitness(m *snapshot.Manifest) witness {
	c := m.Contents
	w := witness{leadership: c.Term, written: m.Created, node: c.NodeID, raftID: c.RaftID, committed: true}
	if m.Committed == nil {
		w.Index, w.Term, w.committed = c.Index, c.Term, c.Commit >= c.Index
		return w
	}
	w.Index, w.Term, w.written = m.Committed.Index, m.Committed.Term, cmp.Or(m.Committed.Written, m.Created)
	_ = w.Digest.UnmarshalText([]byte(m.Committed.SHA256)) // it stays zero without a digest
	return w
}

func deltaWitnesses(name Name, h *Header) []witness {
	last := witness{Point: h.Last, committed: name.Merged, leadership: name.Leadership, written: name.Until.Add(time.Millisecond), node: h.Node}
	if h.Committed.Index == 0 {
		return []witness{last}
	}
	commit := last
	commit.Point, commit.committed = h.Committed, true
	return []witness{last, commit}
}

// Relation says how a manager's log relates to a timeline.
type Relation int

// The relations, from the weakest evidence to the strongest.
const (
	// Unknown means that they have no entry that can be compared.
	Unknown Relation = iota
	// Continues means that the log has one of the timeline's newest entries.
	Continues
	// Behind means that the log ends before one of them.
	Behind
	// Diverges means that they cannot be one history.
	Diverges
)

// Compare compares a log with the newest entries of the timeline. The log must have been read
// after the history, or it may seem to have lost entries.
func (t *Timeline) Compare(own OwnLog) (r Relation) {
	for _, w := range t.ends {
		r = max(r, own.compare(w))
	}
	return r
}

// compare relies on what raft guarantees within one history: an index and a term name one entry,
// terms do not fall, and every later leader has the committed entries.
func (l OwnLog) compare(w witness) Relation {
	own, known := l.point(w.Index)
	switch {
	case w.Index > l.Last:
		if w.committed && l.cannotReach(w) {
			return Diverges
		}
		return Behind
	case !known:
		if w.committed && l.Committed.Index >= w.Index && l.Committed.Term < w.Term {
			return Diverges
		}
		return Unknown
	case own.Term == w.Term && w.Digest == Digest{}:
		return Unknown
	case own == w.Point:
		return Continues
	case own.Term == w.Term,
		w.committed && (w.Index <= l.Committed.Index || l.Leadership >= w.leadership),
		w.Index <= l.Committed.Index && l.Leadership <= w.leadership:
		return Diverges
	}
	return Unknown // one of the two entries is in a tail that was replaced
}

// cannotReach reports whether a log that ends before a committed entry is more than a follower
// that lags.
func (l OwnLog) cannotReach(w witness) bool {
	skew := maxClockSkew
	if l.Committed.Term == w.Term || l.Node == w.node {
		skew = time.Second
	}
	return l.Current || l.Committed.Term > w.Term || l.RaftID != "" && l.RaftID == w.raftID || l.Written.After(w.written.Add(skew))
}

// Continued returns the timeline whose newest entries the log has, or nil. It is the last of a
// line of descent. The log may also contain a recovery that began another timeline since.
func (h *History) Continued(own OwnLog) *Timeline {
	return lastDescendant(h.filter(func(t *Timeline) bool { return t.Compare(own) == Continues }))
}

// lastDescendant prefers the older of two siblings: two managers may notice one fork at once.
func lastDescendant(all []*Timeline) *Timeline {
	for _, t := range all {
		if !slices.ContainsFunc(all, func(child *Timeline) bool { return child.Parent == t.ID }) {
			return t
		}
	}
	return nil
}

// Identify implements snapshot.BackupOptions.Identify. It finds the timeline of the directory
// by its content, or begins a new one. Read the history before the backup begins. Errors are
// those of raftlog.Log.Entries.
func (h *History) Identify(ctx context.Context, dir *snapshot.VerifiedDir, m *snapshot.Manifest) error {
	own, err := ownLogOf(dir)
	if err != nil {
		return err
	}
	own.Current = m.Mode == snapshot.Hot && !m.Unmarked
	m.Committed = &snapshot.Committed{Index: own.Committed.Index, Term: own.Committed.Term, Written: own.Written}
	if digest, _ := own.Committed.Digest.MarshalText(); own.Committed.Digest != (Digest{}) {
		m.Committed.SHA256 = string(digest)
	}
	recovery, _ := dir.LastRecovery()
	related := h.filter(func(t *Timeline) bool { return t.Recovery == recovery.ID })
	var t snapshot.Timeline
	switch found := own.bestOf(related); {
	case found != nil:
		t = found.Timeline
	case len(related) == 0 && recovery.ID != "":
		t = h.recovered(recovery)
	case len(h.Timelines) > 0:
		t = h.foreignFork(ctx, own, dir.Log, m.Created)
		t.Recovery = recovery.ID
	}
	if m.Timeline = nil; t.ID != "" && t.ID != snapshot.InitialTimeline {
		m.Timeline = &t
	}
	return nil
}

// bestOf returns nil if the log diverges from all timelines.
func (l OwnLog) bestOf(all []*Timeline) *Timeline {
	by := map[Relation][]*Timeline{}
	for _, t := range all {
		r := t.Compare(l)
		by[r] = append(by[r], t)
	}
	if t := lastDescendant(by[Continues]); t != nil {
		return t
	}
	if possible := append(by[Unknown], by[Behind]...); len(possible) > 0 {
		return slices.MaxFunc(possible, byUntil)
	}
	return nil
}

// recovered completes the timeline in a label.
func (h *History) recovered(t snapshot.Timeline) snapshot.Timeline {
	if t.Parent == "" {
		t.Parent = cmp.Or(t.Recovery, snapshot.InitialTimeline)
		if before := h.filter(func(other *Timeline) bool { return other.Recovery == t.Recovery }); len(before) > 0 {
			t.Parent = slices.MaxFunc(before, byUntil).ID
		}
	}
	t.Recovery, t.Follows = t.ID, h.follows(t.Started)
	return t
}

func (h *History) follows(started time.Time) time.Time {
	follows := started
	for _, t := range h.Timelines {
		if end := later(t.Until, t.Follows); end.Sub(started) < maxClockSkew {
			follows = later(follows, end)
		}
	}
	return follows
}

// foreignFork begins a timeline for a log that diverges from the stored ones without a recovery.
func (h *History) foreignFork(ctx context.Context, own OwnLog, log *raftlog.Log, now time.Time) snapshot.Timeline {
	points, times := map[uint64]Point{}, []time.Time{}
	for e, err := range log.PlainEntries(0) {
		if err != nil { // the log was verified, and fewer points only make the fork earlier
			break
		}
		points[e.Index] = PointOf(e)
		if at := e.Written(); !at.IsZero() {
			times = append(times, at.UTC())
		}
	}
	parent, fork := slices.MaxFunc(h.Timelines, byUntil), Point{}
	var forkTime time.Time
	for _, t := range h.Timelines {
		if p, at := h.lastSharedWith(ctx, t, own, points); p.Index > fork.Index {
			parent, fork, forkTime = t, p, at
		}
	}
	t := snapshot.Timeline{ID: snapshot.NewTimelineID(), Parent: parent.ID, ForkIndex: fork.Index, Started: now}
	first := slices.IndexFunc(times, parent.Until.Add(time.Millisecond).Before)
	if first >= 0 {
		t.Started = times[first]
	}
	switch t.Follows = parent.Follows.Add(time.Millisecond); {
	case own.First == 1 && first == 0: // it must not end its parent, and so become the latest
		t.Cause, t.ForkIndex = CauseEmptyLog, 0
	case fork.Index > 0 && fork.Term == own.Leadership && parent.hasLeadershipAfter(own.Leadership):
		t.Original, t.Started = true, forkTime.Add(time.Millisecond)
	default:
		t.Follows = h.follows(t.Started)
	}
	return t
}

func (t *Timeline) hasLeadershipAfter(term uint64) bool {
	return slices.ContainsFunc(t.ends, func(w witness) bool { return w.leadership > term })
}

// lastSharedWith returns the last entry that a snapshot or a delta of t shows to be in the log
// too. A store that fails only makes that an earlier one. An empty entry shows nothing, but it
// can only be mistaken for one at the same index.
func (h *History) lastSharedWith(ctx context.Context, t *Timeline, own OwnLog, points map[uint64]Point) (last Point, at time.Time) {
	for _, m := range t.Snapshots {
		if w := snapshotWitness(m); w.Point == points[w.Index] && w.Index > last.Index {
			last, at = w.Point, w.written
		}
	}
	if h.store == nil {
		return last, at
	}
	all, _ := listRange(ctx, h.store, LogOf(t.Newest()), own.First, PointInTime{Index: own.Last})
	end := t.firstForeign(all, points)
	for _, d := range all {
		if p := points[d.Last]; d.EndsAt(p) && p.Index > last.Index && p.Index < end {
			last, at = p, d.Until
		}
	}
	return last, at
}

// firstForeign returns the first index of the newest leadership in the deltas that the log lacks.
// The original swarm may have stored entries beyond it before it noticed its copy.
func (t *Timeline) firstForeign(all []Stored, points map[uint64]Point) uint64 {
	var leadership uint64
	for _, w := range t.ends {
		leadership = max(leadership, w.leadership)
	}
	for _, d := range all {
		if d.Leadership == leadership && !d.EndsAt(points[d.Last]) {
			return d.Last
		}
	}
	return ^uint64(0)
}

// ownLogOf reads only the end of the log, and other entries on demand.
func ownLogOf(dir *snapshot.VerifiedDir) (OwnLog, error) {
	const lookBack = 64 // entries, to find one with a time
	log, compacted := dir.Log, dir.Log.RaftSnapshot()
	own := OwnLog{
		First: log.FirstIndex(), Last: log.LastIndex(), Leadership: log.LastTerm(), Node: dir.Contents.NodeID, RaftID: dir.Contents.RaftID,
		Committed: Point{Index: compacted.Index, Term: compacted.Term},
	}
	commit := max(min(log.HardState().Commit, own.Last), compacted.Index)
	points := map[uint64]Point{}
	for e, err := range log.PlainEntries(commit - min(commit, lookBack)) {
		if err != nil {
			return own, err
		}
		if points[e.Index] = PointOf(e); e.Index <= commit && e.Index >= compacted.Index {
			own.Committed = points[e.Index]
		}
		if e.Index <= commit || dir.Contents.Voters == 1 { // the commit index on disk lags
			own.Written = later(own.Written, e.Written().UTC())
		}
	}
	own.Point = func(index uint64) (Point, bool) {
		if p, ok := points[index]; ok {
			return p, true
		}
		for e, err := range log.PlainEntries(index) {
			return PointOf(e), err == nil && e.Index == index
		}
		return Point{}, false
	}
	return own, nil
}
