package delta

import (
	"context"
	"slices"
)

// Union merges the histories of one cluster from several stores. A single store may have missed a
// recovery, which can mislead [History.Choose]. The result has no store, so it is only for choosing a
// timeline.
func Union(all []*History) *History {
	union := &History{}
	for _, h := range all {
		for _, t := range h.Timelines {
			known := union.Get(t.ID)
			if known == nil {
				union.Timelines = append(union.Timelines, new(*t))
				continue
			}
			accepted := later(known.accepted, t.accepted)
			activity := slices.Concat(known.activity, t.activity)
			last := max(known.Last, t.Last)
			if t.Until.After(known.Until) {
				*known = *t
			}
			known.accepted = accepted
			known.activity = activity
			known.Last = last
		}
	}
	slices.SortStableFunc(union.Timelines, func(a, b *Timeline) int { return a.Follows.Compare(b.Follows) })
	return union
}

// ReachTowards returns the last index that a recovery from this store reaches in a timeline, on its
// way to a point in time. See [Reach]. It is 0 if no snapshot precedes the point. Errors come from the
// store.
func (h *History) ReachTowards(ctx context.Context, t *Timeline, at PointInTime) (reach uint64, err error) {
	if at.IsZero() {
		return t.Reach(), nil
	}
	for _, base := range slices.Backward(t.Snapshots) {
		if at.Precedes(base.Contents.Index, base.Created) {
			continue
		}
		all, err := listRange(ctx, h.store, LogOf(base), base.Contents.Commit, at)
		reach = Reach(base, slices.DeleteFunc(all, func(d Stored) bool { return at.Precedes(d.First, d.From) }))
		if at.Index != 0 {
			reach = min(reach, at.Index)
		}
		return reach, err
	}
	return 0, nil
}
