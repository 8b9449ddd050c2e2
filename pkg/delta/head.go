package delta

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// OwnLog is the log of a manager that is about to ship deltas.
type OwnLog struct {
	// First and Last are indexes.
	First, Last uint64
	// Point identifies an entry between them. It returns false if it cannot.
	Point func(index uint64) (Point, bool)

	// Timeline is the ID of the timeline in which FindHead looks. Empty means
	// snapshot.InitialTimeline.
	Timeline string

	// The other fields are for [Timeline.Compare]. Committed is the last committed entry, Written
	// the time of the newest write up to it, and Leadership the term of the last entry.
	Committed  Point
	Written    time.Time
	Leadership uint64
	// Node is the manager's ID. RaftID is its hexadecimal ID in raft, and is optional.
	Node, RaftID string
	// Current is true if the log has every entry that was committed when the history was read.
	Current bool

	forced uint64 // the last committed entry for which IsForced is true
}

func (l OwnLog) point(index uint64) (Point, bool) {
	if index < l.First || index > l.Last {
		return Point{}, false
	}
	return l.Point(index)
}

// Head is the position at which a manager continues shipping.
type Head struct {
	// After is the entry up to which the store has the manager's log. It is set if Found is true.
	After Point
	Found bool
	// NeedSnapshot is true if deltas alone do not lead a reader to the end of this
	// log: there is no snapshot, a gap, or another history. It is also true for a
	// follower that lags, so only a leader should act on it.
	NeedSnapshot bool
}

// FindHead compares a store with a manager's log. It needs no identity. Usually it lists only the
// deltas since the latest snapshot, and reads one of them. Errors come from the store and from parsing
// trusted.
func FindHead(ctx context.Context, s snapshot.Store, cluster string, trusted []string, own OwnLog) (Head, error) {
	base, err := latestManifest(ctx, s, cluster, cmp.Or(own.Timeline, snapshot.InitialTimeline), trusted)
	if err != nil || base == nil {
		return Head{NeedSnapshot: true}, err
	}
	for _, from := range slices.Compact([]uint64{base.Contents.Commit, min(base.Contents.Commit, own.First)}) {
		all, err := listRange(ctx, s, LogOf(base), from, PointInTime{})
		if err != nil {
			return Head{}, err
		}
		last, end, err := lastShared(ctx, s, all, trusted, own)
		if err != nil {
			return Head{}, err
		}
		if last != nil {
			return headAfter(*last, end, all, base.Contents, own), nil
		}
	}
	return Head{NeedSnapshot: true}, nil
}

// latestManifest returns nil if the timeline has no good snapshot.
func latestManifest(ctx context.Context, s snapshot.Store, cluster, timeline string, trusted []string) (m *snapshot.Manifest, err error) {
	found, err := snapshot.Find(ctx, s, snapshot.Latest, snapshot.FindOptions{Cluster: cluster, Timeline: timeline, Trusted: trusted, Now: time.Now()})
	if err == nil {
		m, _, err = snapshot.Load(ctx, s, found.Name, trusted)
	}
	if isUnusable(err) || (err == nil && m.TimelineID() != timeline) {
		return nil, nil
	}
	return m, err
}

// lastShared returns the intact delta that reaches furthest into the log, and its
// last entry. It returns nil if none ends in the log.
func lastShared(ctx context.Context, s snapshot.Store, all []Stored, trusted []string, own OwnLog) (*Stored, Point, error) {
	furthestFirst := slices.SortedStableFunc(slices.Values(all), func(a, b Stored) int { return cmp.Compare(b.Last, a.Last) })
	for _, d := range furthestFirst {
		p, ok := own.point(d.Last)
		if !ok || !d.EndsAt(p) {
			continue
		}
		if _, err := Load(ctx, s, d.Name, trusted); err == nil || errors.Is(err, snapshot.ErrStore) {
			return &d, p, err
		}
	}
	return nil, Point{}, nil
}

// headAfter checks that the snapshot belongs to this log, and that the deltas lead from it to last and
// no further.
func headAfter(last Stored, end Point, all []Stored, base snapshot.Contents, own OwnLog) Head {
	h := Head{After: end, Found: true}
	p, known := own.point(base.Index)
	h.NeedSnapshot = base.Index > own.Last || (known && p.Term != base.Term) ||
		slices.ContainsFunc(all, func(d Stored) bool { return d.Last > last.Last && d.Until.After(last.Until) })
	if reach := reachFrom(base.Index, all); reach < end.Index {
		if p, ok := own.point(reach); ok {
			h.After = p
		} else {
			h.NeedSnapshot = true
		}
	}
	return h
}
