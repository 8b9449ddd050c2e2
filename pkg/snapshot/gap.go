package snapshot

import (
	"slices"
	"time"
)

const (
	// gapFactor is how many times longer than usual a gap is.
	gapFactor = 3
	// gapHistory is how many intervals the median is taken of, gapNeeds how many
	// it needs at least.
	gapHistory, gapNeeds = 10, 3
)

// findGaps finds intervals between snapshots of one manager that are much
// longer than the median of those before. Retention only makes older intervals
// longer, so it causes no gaps.
func findGaps(cluster []*Manifest) []Break {
	var breaks []Break
	previous, intervals := map[string]*Manifest{}, map[string][]time.Duration{}
	for _, m := range cluster {
		node := m.Name.Node()
		before := previous[node]
		previous[node] = m
		if before == nil {
			continue
		}
		interval := m.Name.Time().Sub(before.Name.Time())
		if typical, ok := median(intervals[node]); ok && interval > gapFactor*typical {
			breaks = append(breaks, *newBreak(Gap, before, m, "no snapshot for %s, usually there is one every %s",
				interval.Round(time.Second), typical.Round(time.Second)))
		}
		intervals[node] = append(intervals[node], interval)
	}
	return breaks
}

// median returns the median of the last intervals.
func median(intervals []time.Duration) (typical time.Duration, ok bool) {
	last := intervals[max(0, len(intervals)-gapHistory):]
	if len(last) < gapNeeds {
		return 0, false
	}
	sorted := slices.Sorted(slices.Values(last))
	return sorted[len(sorted)/2], true
}
