package delta

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// maxClockSkew is the maximum difference between the clocks of two managers.
const maxClockSkew = 5 * time.Minute

// CauseEmptyLog is the cause of a timeline in which dockerd lost its raft directory and started an
// empty swarm under the same IDs.
const CauseEmptyLog = "empty-log"

// CauseForced is the cause of a timeline that began with a manual --force-new-cluster and has every
// stored entry of its parent.
const CauseForced = "force-new-cluster"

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
	w.Index = m.Committed.Index
	w.Term = m.Committed.Term
	w.written = cmp.Or(m.Committed.Written, m.Created)
	_ = w.Digest.UnmarshalText([]byte(m.Committed.SHA256)) // it stays zero without a digest
	return w
}

func deltaWitnesses(name Name, h *Header) []witness {
	last := witness{Point: h.Last, committed: name.Merged, leadership: name.Leadership, written: name.Until.Add(time.Millisecond), node: h.Node}
	if h.Committed.Index == 0 {
		return []witness{last}
	}
	commit := last
	commit.Point = h.Committed
	commit.committed = true
	return []witness{last, commit}
}

// Relation describes how a manager's log relates to a timeline.
type Relation int

// The relations, from the weakest evidence to the strongest.
const (
	// Unknown means that the log and the timeline have no comparable entry.
	Unknown Relation = iota
	// Continues means that the log has one of the timeline's newest entries.
	Continues
	// Behind means that the log ends before one of the timeline's newest entries.
	Behind
	// Diverges means that the log and the timeline cannot be the same history.
	Diverges
)

// Compare compares a log with the newest entries of the timeline. The log must have been read
// after the history, or it may seem to have lost entries.
func (t *Timeline) Compare(own OwnLog) Relation {
	// The managers that a forced removal has dropped may continue the timeline without it.
	if own.forced > 0 && !slices.ContainsFunc(t.ends, func(w witness) bool { return w.Index >= own.forced && (w.committed || w.Digest == Digest{}) }) {
		return Diverges
	}
	return t.compareEnds(own)
}

func (t *Timeline) compareEnds(own OwnLog) (r Relation) {
	for _, w := range t.ends {
		r = max(r, own.compare(w))
	}
	return r
}

// compare relies on raft's guarantees within one history: an index and a term identify one entry,
// terms never decrease, and every later leader has the committed entries.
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
	case own == w.Point && own == PointOf(Entry{Index: w.Index, Term: w.Term}):
		return Unknown // two histories may have an election at the same index
	case own == w.Point:
		return Continues
	case own.Term == w.Term,
		w.committed && (l.Current || w.Index <= l.Committed.Index || l.Leadership >= w.leadership),
		w.Index <= l.Committed.Index && l.Leadership <= w.leadership:
		return Diverges
	}
	return Unknown // one of the two entries is in a tail that was replaced
}

// cannotReach reports whether follower lag is ruled out as the reason why the log ends before a
// committed entry.
func (l OwnLog) cannotReach(w witness) bool {
	skew := maxClockSkew
	if l.Committed.Term == w.Term || l.Node == w.node {
		skew = time.Second
	}
	isSameMember := l.RaftID != "" && l.RaftID == w.raftID
	return l.Current || l.Committed.Term > w.Term || isSameMember || l.Written.After(w.written.Add(skew))
}

// Continued returns the timeline whose newest entries the log has, or nil. If several match, it
// returns the timeline that reaches furthest. The log may also contain a later recovery that began
// another timeline.
func (h *History) Continued(own OwnLog) (furthest *Timeline) {
	for _, t := range h.Timelines {
		if (furthest == nil || t.Last >= furthest.Last) && t.Compare(own) == Continues && !h.isAbandoned(t) {
			furthest = t
		}
	}
	return furthest
}

// isAbandoned reports whether two managers have noticed one fork at once, and the history went on in the other
// timeline. Any later log has the newest entries of t, even after it was rolled back and has left that history.
func (h *History) isAbandoned(t *Timeline) bool {
	goesFurther := func(other *Timeline) bool {
		isSameFork := other.Parent == t.Parent && other.ForkIndex == t.ForkIndex && other.Started.Equal(t.Started)
		return isSameFork && other.Last > t.Last
	}
	return slices.ContainsFunc(h.Timelines, goesFurther) && !slices.Contains(h.Unended(), t)
}

// Duplicates returns the other timelines that seem live, although the log of t has their entries.
// The next snapshot ends them: see snapshot.Committed.Includes.
func (h *History) Duplicates(t snapshot.Timeline, own OwnLog) []*Timeline {
	return slices.DeleteFunc(h.Unended(), func(other *Timeline) bool {
		return other.ID == t.ID || other.Recovery != t.Recovery || other.Compare(own) != Continues
	})
}

// includes carries over the timelines that earlier snapshots recorded, because those snapshots expire.
func (h *History) includes(t snapshot.Timeline, own OwnLog) map[string]uint64 {
	all := map[string]uint64{}
	if stored := h.Get(t.ID); stored != nil {
		maps.Copy(all, stored.includes)
	}
	for _, other := range h.Duplicates(t, own) {
		all[other.ID] = other.Last
	}
	if len(all) == 0 {
		return nil
	}
	return all
}

// Identify implements snapshot.BackupOptions.Identify. It finds the timeline of the directory by its
// content, or begins a new one. Read the history before the backup begins. Errors come from
// raftlog.Log.Entries.
func (h *History) Identify(ctx context.Context, dir *snapshot.VerifiedDir, m *snapshot.Manifest) error {
	own, err := ownLogOf(dir)
	if err != nil {
		return err
	}
	members := dir.State.Members
	hardState := dir.Log.HardState()
	hasWriteBarrier := m.Mode == snapshot.Hot && !m.Unmarked
	isOnlyMember := len(members) == 1 && members[0].RaftID == dir.Log.Self().RaftID
	leadsAlone := isOnlyMember && hardState.Vote == members[0].RaftID && hardState.Term == own.Leadership
	own.Current = hasWriteBarrier || leadsAlone
	m.Committed = &snapshot.Committed{Index: own.Committed.Index, Term: own.Committed.Term, Written: own.Written}
	if digest, _ := own.Committed.Digest.MarshalText(); own.Committed.Digest != (Digest{}) {
		m.Committed.SHA256 = string(digest)
	}
	recovery, _ := dir.LastRecovery()
	search := &search{History: h, own: own, log: dir.Log}
	t := search.timeline(ctx, recovery, m.Created)
	if t.ID != "" {
		m.Committed.Includes = h.includes(t, own)
	}
	m.Timeline = nil
	if t.ID != "" && t.ID != snapshot.InitialTimeline {
		m.Timeline = &t
	}
	return nil
}

// ownLogOf reads only the end of the log, and other entries on demand.
func ownLogOf(dir *snapshot.VerifiedDir) (OwnLog, error) {
	const lookBack = 64 // entries, to find one with a time
	log := dir.Log
	compacted := dir.Log.RaftSnapshot()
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
		points[e.Index] = PointOf(e)
		if e.Index <= commit && e.Index >= compacted.Index {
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
	own.forced = lastForced(log, commit)
	return own, nil
}

// lastForced returns the index of the last committed removal if it was forced.
func lastForced(log *raftlog.Log, commit uint64) uint64 {
	for _, change := range slices.Backward(log.ConfChanges()) {
		if change.Op != raftlog.Remove || change.Index > commit {
			continue
		}
		for e, err := range log.PlainEntries(change.Index) {
			if err == nil && IsForced(e) {
				return e.Index
			}
			return 0
		}
	}
	return 0
}
