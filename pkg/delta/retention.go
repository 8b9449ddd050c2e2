package delta

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// baseDistance is after how many entries another snapshot stays, so that no
// replay takes long.
const baseDistance = 100_000

// Plan says which deltas of a cluster Expire removes, and which snapshots the
// others need.
type Plan struct {
	// Old deltas lead to no point in time that is kept.
	Old []Name
	// Merged has, for a merged delta, the small ones that it repeats.
	Merged map[Name][]Name
	// Stay counts the other deltas.
	Stay int
	// Bases must stay, whatever the retention of snapshots says.
	Bases []snapshot.Name
}

// PlanExpiry lists the deltas of a cluster and decides like NewPlan. verified are
// the cluster's good snapshots. It changes nothing. Errors are those of the store
// and of snapshot.Load.
func PlanExpiry(ctx context.Context, s snapshot.Store, cluster string, verified []snapshot.Name, keep time.Duration, now time.Time) (*Plan, error) {
	all, err := listRange(ctx, s, cluster, 0, PointInTime{})
	if err != nil || len(all) == 0 {
		return &Plan{}, err
	}
	var manifests []*snapshot.Manifest
	for _, l := range snapshot.LoadAll(ctx, s, verified, nil) {
		if l.Err == nil {
			manifests = append(manifests, l.Manifest)
		} else if !errors.Is(l.Err, snapshot.ErrNotExist) {
			return nil, l.Err
		}
	}
	return NewPlan(all, manifests, keep, now), nil
}

// NewPlan keeps every point in the period keep before the newest snapshot: the last
// snapshot before that time, and all deltas after it. So neither a clock that is
// ahead nor a stop of the backups makes deltas old. It also keeps a snapshot after
// each gap, election, new key, and 100,000 entries.
func NewPlan(deltas []Stored, verified []*snapshot.Manifest, keep time.Duration, now time.Time) *Plan {
	deltas = slices.SortedFunc(slices.Values(deltas), byFirst)
	verified = slices.SortedFunc(slices.Values(verified), func(a, b *snapshot.Manifest) int { return a.Created.Compare(b.Created) })
	verified = slices.DeleteFunc(verified, func(m *snapshot.Manifest) bool { return m.Created.After(now.Add(maxSkew)) })
	p := &Plan{Merged: map[Name][]Name{}}
	if i := oldestNeeded(deltas, verified, keep); i >= 0 {
		verified = verified[i:]
		deltas = p.addOld(deltas, verified[0])
	}
	deltas = p.addMerged(deltas)
	p.Stay = len(deltas)
	p.addBases(deltas, verified)
	return p
}

// oldestNeeded returns the position of the last snapshot before the time that is
// kept, or -1. If nothing was shipped in that time, it is the newest snapshot.
func oldestNeeded(deltas []Stored, verified []*snapshot.Manifest, keep time.Duration) int {
	i := len(verified) - 1
	if i < 0 {
		return i
	}
	begin := verified[i].Created.Add(-keep)
	if slices.ContainsFunc(deltas, func(d Stored) bool { return d.Until.After(begin) }) {
		for i >= 0 && verified[i].Created.After(begin) {
			i--
		}
	}
	return i
}

// addOld takes the deltas that cannot continue the snapshot, and returns the rest.
// The time alone does not tell: its manager may have lagged.
func (p *Plan) addOld(deltas []Stored, oldest *snapshot.Manifest) (rest []Stored) {
	c := oldest.Contents
	for _, d := range deltas {
		if d.Until.Before(oldest.Created) && (d.Last < c.Commit || d.Leadership < c.Term && d.First > c.Index) {
			p.Old = append(p.Old, d.Name)
		} else {
			rest = append(rest, d)
		}
	}
	return rest
}

// addMerged takes the small deltas that a merged one repeats, and returns the
// rest. Small ones that overlap stay: they may be of two histories.
func (p *Plan) addMerged(deltas []Stored) (rest []Stored) {
	merged := newMerges(deltas, PointInTime{})
	small := slices.DeleteFunc(deltas, func(d Stored) bool { return d.Merged })
	reach := uint64(0)
	for i, d := range small {
		overlaps := d.First <= reach || i+1 < len(small) && small[i+1].First <= d.Last
		reach = max(reach, d.Last)
		if m := merged.covering(d.Name); m != nil && !overlaps {
			p.Merged[m.Name] = append(p.Merged[m.Name], d.Name)
		} else {
			rest = append(rest, d)
		}
	}
	return slices.SortedFunc(slices.Values(append(rest, merged...)), byFirst)
}

// addBases keeps each snapshot that deltas continue, unless an earlier one leads
// there.
func (p *Plan) addBases(deltas []Stored, verified []*snapshot.Manifest) {
	var base *snapshot.Manifest
	var reach uint64
	for _, m := range verified {
		index := m.Contents.Index
		if base != nil && index <= min(reach, base.Contents.Index+baseDistance) && sameEra(base, m) || reachFrom(index, deltas) == index {
			continue
		}
		since := slices.DeleteFunc(slices.Clone(deltas), func(d Stored) bool { return d.Until.Before(m.Created.Add(-maxSkew)) })
		base, reach = m, reachFrom(index, since)
		p.Bases = append(p.Bases, m.Name)
	}
}

// sameEra reports whether no election, recovery or change of keys lies between
// two snapshots.
func sameEra(before, after *snapshot.Manifest) bool {
	a, b := before.Contents, after.Contents
	return a.Term == b.Term && a.Index <= b.Index && a.Voters == b.Voters && a.KeyFingerprint == b.KeyFingerprint &&
		rootDigest(before) == rootDigest(after)
}

func rootDigest(m *snapshot.Manifest) string {
	for _, f := range m.Files {
		if f.Path == RootFile {
			return f.SHA256
		}
	}
	return ""
}
