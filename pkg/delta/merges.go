package delta

import (
	"slices"
	"sort"
	"time"
)

// maxSkew is the maximum difference between the times that two managers assign to one entry.
const maxSkew = time.Minute

// merges are merged deltas, sorted byFirst.
type merges []Stored

// newMerges selects the merged deltas that end before a point in time. all is sorted byFirst.
func newMerges(all []Stored, before PointInTime) merges {
	return slices.DeleteFunc(slices.Clone(all), func(d Stored) bool { return !d.Merged || !before.holdsAll(d.Name) })
}

// covering returns a merged delta that contains the entries of a small delta, judging by their names,
// or nil.
func (m merges) covering(small Name) *Stored {
	const maxCandidates = 8 // few merged deltas overlap
	end := sort.Search(len(m), func(i int) bool { return m[i].First > small.First })
	for i := end - 1; !small.Merged && i >= max(0, end-maxCandidates); i-- {
		d := &m[i]
		if small.Last <= d.Last && small.Leadership <= d.Leadership &&
			small.From.After(d.From.Add(-maxSkew)) && small.Until.Before(d.Until.Add(maxSkew)) {
			return d
		}
	}
	return nil
}
