package delta

import "github.com/swarmdr/swarmdr/pkg/snapshot"

// Reach returns the last index that a recovery from a snapshot reaches through the listed deltas,
// judging by their names. The deltas must be sorted by their first index.
//
// This defines recoverability: a point is recoverable if it lies between a good snapshot and that
// snapshot's reach, in the same timeline. Expiry keeps a base for each such point, Check and the
// shipper report the gaps, and Resolve verifies the chain by its digests.
func Reach(base *snapshot.Manifest, deltas []Stored) uint64 {
	index := base.Contents.Index
	for _, d := range deltas {
		if d.First <= index+1 && d.mayFollow(base) {
			index = max(index, d.Last)
		}
	}
	return index
}

// mayFollow compares times only for a snapshot that predates timelines, whose log may contain
// several histories.
func (n Name) mayFollow(base *snapshot.Manifest) bool {
	return n.Timeline == storedID(base.TimelineID()) && (base.Committed != nil || !n.Until.Before(base.Created.Add(-maxSkew)))
}

// reachFrom returns the index before the first gap. all is sorted byFirst.
func reachFrom(index uint64, all []Stored) uint64 {
	for _, d := range all {
		if d.First <= index+1 {
			index = max(index, d.Last)
		}
	}
	return index
}
