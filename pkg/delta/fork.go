package delta

import (
	"cmp"
	"context"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// search looks for the timeline of a log. When in doubt it begins a new timeline: splitting one
// history into two timelines loses nothing, whereas two histories in one timeline would restore each
// other's entries.
type search struct {
	*History
	own OwnLog
	log *raftlog.Log

	// readLog sets these.
	entries map[uint64]loggedEntry
	times   []time.Time // of the writes
	indexes []uint64    // of the same writes
}

type loggedEntry struct {
	Point
	// unique is false for an election or a change of members, which two histories may both have.
	unique bool
}

// fork is the last entry that a log is known to share with a timeline. It is zero if there is none.
type fork struct {
	Point
	// matching is like Index, but may refer to an entry that is not unique.
	matching uint64
	parent   *Timeline
	written  time.Time
	foreign  uint64 // see firstForeign
}

// timeline returns the timeline of the log, or the zero value for an empty history. label is the label of the last
// recovery in the log.
func (s *search) timeline(ctx context.Context, label snapshot.Timeline, now time.Time) snapshot.Timeline {
	related := s.after(label.ID)
	found := s.match(ctx, related)
	switch {
	case found != nil:
		return found.Timeline
	case len(related) == 0 && label.ID != "":
		return s.recovered(ctx, label)
	case len(s.Timelines) == 0:
		return snapshot.Timeline{}
	case len(related) == 0:
		related = s.Timelines
	}
	t := s.foreignFork(s.nearest(ctx, related), now)
	t.Recovery = label.ID
	return t
}

// after returns the timelines whose last recovery has that ID.
func (h *History) after(recovery string) []*Timeline {
	return h.filter(func(t *Timeline) bool { return t.Recovery == recovery })
}

// match returns the timeline that the log belongs to, or nil.
func (s *search) match(ctx context.Context, related []*Timeline) *Timeline {
	candidates := &History{Timelines: related}
	t := candidates.Continued(s.own)
	switch {
	case t != nil || len(related) == 0:
		return t
	case len(related) == 1:
		t = related[0]
	default:
		if f := s.nearest(ctx, related); f.Index > 0 {
			t = f.parent
		} else if live := candidates.Unended(); len(live) == 1 {
			t = live[0]
		} else if i := slices.IndexFunc(live, func(t *Timeline) bool { return t.known }); i >= 0 {
			t = live[i]
		}
	}
	if t == nil || t.Compare(s.own) == Diverges {
		return nil
	}
	return t
}

// recovered completes the timeline in a label.
func (s *search) recovered(ctx context.Context, t snapshot.Timeline) snapshot.Timeline {
	fromStore := t.Parent != ""
	before := s.after(t.Recovery)
	switch {
	case fromStore:
	case len(before) == 0:
		t.Parent = cmp.Or(t.Recovery, snapshot.InitialTimeline)
	case len(before) == 1:
		t.Parent = before[0].ID
	default: // a guess could make a copy the ancestor, and so the latest
		if f := s.nearest(ctx, before); f.Index > 0 || f.parent.known {
			t.Parent = f.parent.ID
		}
	}
	if parent := s.Get(t.Parent); parent != nil && !fromStore {
		s.readLog()
		// The survivor may be a deposed leader, whose last entries the parent has replaced.
		if f := s.forkFrom(ctx, parent); f.foreign != 0 && f.foreign <= t.ForkIndex {
			// The survivor shares the entries that it had committed. Within one history, an election
			// is an entry like any other.
			t.ForkIndex = f.matching
			if s.log.RaftSnapshot().Index < f.foreign {
				t.ForkIndex = max(f.matching, s.log.RaftSnapshot().Index)
			}
		}
	}
	t.Recovery, t.Follows = t.ID, s.follows(t.Started)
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
func (s *search) foreignFork(f fork, now time.Time) snapshot.Timeline {
	t := snapshot.Timeline{ID: snapshot.NewTimelineID(), Parent: f.parent.ID, ForkIndex: f.Index, Started: now}
	if first := slices.IndexFunc(s.times, f.parent.Until.Add(time.Millisecond).Before); first >= 0 {
		t.Started = s.times[first]
	}
	// The parent may have gone on beside the log, so its last write can be later than the fork.
	if first, _ := slices.BinarySearch(s.indexes, f.foreign); f.foreign != 0 && first < len(s.times) && s.times[first].Before(t.Started) {
		t.Started = s.times[first]
	}
	_, whole := s.entries[1]
	t.Follows = f.parent.Follows.Add(time.Millisecond)
	sharesNothing := whole && f.Index == 0 && len(s.times) > 0
	switch {
	case sharesNothing && (s.times[0].After(f.parent.Until) || s.times[0].After(f.parent.Snapshots[0].Created)):
		t.Cause, t.Started = CauseEmptyLog, s.times[0] // ending its parent would make it the latest timeline
	case s.own.forced > f.Index && f.parent.compareEnds(s.own) != Diverges && s.own.forced > f.parent.Last:
		t.Cause, t.Follows = CauseForced, s.follows(t.Started)
	case s.own.forced <= f.Index && f.Index > 0 && f.Term == s.own.Leadership && f.parent.hasLeadership(s.own.Leadership+1):
		t.Original, t.Started = true, f.written.Add(time.Millisecond)
	default:
		t.Follows = s.follows(t.Started)
	}
	return t
}

// hasLeadership reports whether the timeline has objects of that term or a later one.
func (t *Timeline) hasLeadership(term uint64) bool {
	return slices.ContainsFunc(t.ends, func(w witness) bool { return w.leadership >= term })
}

func (s *search) readLog() {
	if s.entries != nil {
		return
	}
	s.entries = map[uint64]loggedEntry{}
	for e, err := range s.log.PlainEntries(0) {
		if err != nil { // the log was verified, and fewer entries only make the fork earlier
			break
		}
		s.entries[e.Index] = loggedEntry{PointOf(e), e.Type == raftpb.EntryNormal && len(e.Data) > 0}
		if at := e.Written(); !at.IsZero() {
			s.times = append(s.times, at.UTC())
			s.indexes = append(s.indexes, e.Index)
		}
	}
}

// nearest returns the fork from the candidate that shares the most entries with the log. Without
// evidence, the parent is the timeline of the manager's last backup, or the timeline with the last
// write, but not an emptied swarm.
func (s *search) nearest(ctx context.Context, candidates []*Timeline) fork {
	s.readLog()
	best := fork{parent: candidates[0]}
	for _, t := range candidates {
		if t.Cause != CauseEmptyLog && (t.known || (!best.parent.known && t.Until.After(best.parent.Until))) {
			best.parent = t
		}
	}
	for _, t := range candidates {
		if f := s.forkFrom(ctx, t); f.Index > best.Index {
			best = f
		}
	}
	return best
}

// forkFrom returns the last entry that the log shares with a snapshot or a delta of t. A store failure
// only results in an earlier entry.
func (s *search) forkFrom(ctx context.Context, t *Timeline) fork {
	f := fork{parent: t}
	for _, m := range t.Snapshots {
		if w := snapshotWitness(m); s.entries[w.Index] == (loggedEntry{w.Point, true}) && w.Index > f.Index {
			f.Point = w.Point
			f.written = w.written
		}
	}
	if s.store == nil {
		return f
	}
	all, _ := listRange(ctx, s.store, LogOf(t.Newest()), s.own.First, PointInTime{Index: s.own.Last})
	f.foreign = s.firstForeign(t, all)
	for _, d := range all {
		e := s.entries[d.Last]
		if !d.EndsAt(e.Point) || (f.foreign != 0 && e.Index >= f.foreign) {
			continue
		}
		f.matching = max(f.matching, e.Index)
		if e.unique && e.Index > f.Index {
			f.Point = e.Point
			f.written = d.Until
		}
	}
	f.matching = max(f.matching, f.Index)
	return f
}

// firstForeign returns the first index of the newest leadership in the deltas that the log lacks, or 0.
// The original swarm may have stored entries beyond it before it noticed its copy.
func (s *search) firstForeign(t *Timeline, all []Stored) uint64 {
	for _, d := range all {
		if e, known := s.entries[d.Last]; known && !t.hasLeadership(d.Leadership+1) && !d.EndsAt(e.Point) {
			return d.Last
		}
	}
	return 0
}
