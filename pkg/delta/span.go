package delta

import (
	"context"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Span is a run of deltas without a gap, judging by their names.
type Span struct {
	First uint64    `json:"first_index"`
	Last  uint64    `json:"last_index"`
	From  time.Time `json:"from"`
	Until time.Time `json:"until"`
	// Size is in bytes. It does not count small deltas that are merged.
	Size int64 `json:"size"`
}

// Spans returns the ranges that the deltas of a [Log] cover, oldest first. It reads no object, and
// skips long runs of small deltas that are merged. Only Resolve verifies that the deltas follow from
// each other. Errors come from the store.
func Spans(ctx context.Context, s snapshot.Store, log string) ([]Span, error) {
	all, err := listKind(ctx, s, log, true, 0, PointInTime{})
	if err != nil {
		return nil, err
	}
	return spansOf(ctx, s, log, all)
}

// Spans is like the function [Spans], for a timeline of h. It reuses the listings of h.
func (h *History) Spans(ctx context.Context, t *Timeline) ([]Span, error) {
	base := t.Newest()
	all := slices.Clone(t.merged)
	for d, err := range List(ctx, h.store, LogOf(base), true, 0) {
		if err != nil {
			return nil, err
		}
		if d.Last >= base.Contents.Commit {
			break
		}
		all = append(all, d)
	}
	return spansOf(ctx, h.store, LogOf(base), all)
}

// spansOf returns the spans of a log. all must have every merged delta of the log; spansOf lists the others.
func spansOf(ctx context.Context, s snapshot.Store, log string, all []Stored) (_ []Span, err error) {
	slices.SortStableFunc(all, byFirst)
	merged := newMerges(all, PointInTime{})
	for from := uint64(1); from != 0; {
		var small []Stored
		if small, from, err = listUnmerged(ctx, s, log, from, merged); err != nil {
			return nil, err
		}
		all = append(all, small...)
	}
	slices.SortStableFunc(all, byFirst)
	return joinSpans(all), nil
}

// listUnmerged lists the small deltas that are not merged. After a long run of
// merged ones it stops, and returns the index at which to continue.
func listUnmerged(ctx context.Context, s snapshot.Store, log string, from uint64, merged merges) (small []Stored, next uint64, err error) {
	run := 0
	for d, err := range List(ctx, s, log, false, from) {
		if err != nil {
			return nil, 0, err
		}
		if merged.covering(d.Name) == nil {
			small = append(small, d)
			run = 0
		} else if run++; run == longRun {
			return small, reachFrom(d.Last, merged) + 1, nil
		}
	}
	return small, 0, nil
}

// joinSpans joins consecutive deltas into spans. The deltas must be sorted with byFirst.
func joinSpans(all []Stored) []Span {
	var spans []Span
	for _, d := range all {
		i := len(spans) - 1
		for i >= 0 && !spans[i].continuesWith(d.Name) {
			i--
		}
		if i < 0 {
			spans = append(spans, Span{d.First, d.Last, d.From, d.Until, d.Size})
			continue
		}
		spans[i].Size += d.Size
		if d.Last > spans[i].Last {
			spans[i].Last, spans[i].Until = d.Last, d.Until
		}
	}
	slices.SortStableFunc(spans, func(a, b Span) int { return a.Until.Compare(b.Until) })
	return spans
}

// continuesWith distinguishes histories by their times, because indexes repeat after a recovery.
func (s Span) continuesWith(d Name) bool {
	switch {
	case d.First > s.Last+1, d.Until.Before(s.From.Add(-maxSkew)):
		return false
	case d.Last > s.Last && d.Until.Before(s.Until.Add(-maxSkew)):
		return false
	}
	return d.First > s.Last || d.From.Before(s.Until.Add(maxSkew))
}
