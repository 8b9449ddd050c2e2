package delta

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// baseDistance is the number of entries after which another snapshot is kept, to limit the replay
// time.
const baseDistance = 100_000

// Plan lists the deltas of a cluster that Expire removes, and the snapshots that the remaining deltas
// need.
type Plan struct {
	// Old deltas lead to no point in time that is kept.
	Old []Name
	// Merged maps each merged delta to the small deltas that it contains.
	Merged map[Name][]Name
	// Stay counts the other deltas.
	Stay int
	// Bases must be kept, regardless of the retention policy for snapshots.
	Bases []snapshot.Name

	listed []Stored // for the times of upload
}

// PlanRetention completes a plan of snapshot.PlanExpiry: it retains the snapshots that a point in the
// period keep needs. It returns the plan for the deltas of each cluster that has any, unless the
// snapshots' plan covers only a part of the cluster. It changes nothing in the store. Errors come from
// PlanExpiry.
func PlanRetention(ctx context.Context, s snapshot.Store, snapshots *snapshot.Plan, keep time.Duration, now time.Time) ([]*Plan, error) {
	verified := map[string][]snapshot.Name{}
	add := func(c snapshot.Candidate) {
		if c.Verified {
			verified[c.Name.Cluster()] = append(verified[c.Name.Cluster()], c.Name)
		}
	}
	for _, k := range snapshots.Keep {
		add(k.Candidate)
	}
	for _, c := range snapshots.Remove {
		add(c)
	}
	var plans []*Plan
	var bases []snapshot.Name
	for _, cluster := range slices.Sorted(maps.Keys(verified)) {
		p, err := PlanExpiry(ctx, s, cluster, verified[cluster], keep, now)
		if err != nil {
			return nil, err
		}
		bases = append(bases, p.Bases...)
		if p.Stay+len(p.Old) > 0 && strings.HasPrefix(cluster+"/", snapshots.Prefix) {
			plans = append(plans, p)
		}
	}
	snapshots.Retain(bases, "base of the shipped log")
	return plans, nil
}

// PlanExpiry lists the deltas of all timelines of a cluster and decides like NewPlan. verified are the
// cluster's good snapshots. It changes nothing. Errors come from the store and snapshot.Load.
func PlanExpiry(ctx context.Context, s snapshot.Store, cluster string, verified []snapshot.Name, keep time.Duration, now time.Time) (*Plan, error) {
	var all []Stored
	for o, err := range s.List(ctx, snapshot.DeltaPrefix+cluster+"/") {
		if err != nil {
			return nil, storeError(s, err)
		}
		if name, err := ParseName(o.Name); err == nil {
			all = append(all, Stored{name, o.Size, o.Modified})
		}
	}
	if len(all) == 0 {
		return &Plan{}, nil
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

// NewPlan keeps every point in the period keep before the newest snapshot: the last snapshot before
// that period, and all later deltas. So deltas do not expire because a clock is ahead or backups have
// stopped. It also keeps a snapshot after each gap, election, new key, and 100,000 entries, and a
// snapshot for a manager that leaves.
//
// Each timeline has its own bases. Among the timelines that have not ended, the timeline whose newest
// snapshot is oldest determines the period, so a copy of the swarm makes nothing expire. An ended
// timeline keeps its last snapshot and the deltas after it.
func NewPlan(deltas []Stored, verified []*snapshot.Manifest, keep time.Duration, now time.Time) *Plan {
	byTimeline := map[string][]Stored{}
	for _, d := range slices.SortedStableFunc(slices.Values(deltas), byFirst) {
		byTimeline[d.Timeline] = append(byTimeline[d.Timeline], d)
	}
	h := History{Timelines: groupByTimeline(slices.DeleteFunc(slices.Clone(verified), func(m *snapshot.Manifest) bool {
		return m.Created.After(now.Add(maxSkew))
	}))}
	for _, t := range h.Timelines {
		t.addSnapshots(nil)
		for _, d := range byTimeline[storedID(t.ID)] {
			t.Last, t.Until = max(t.Last, d.Last), later(t.Until, d.Until)
		}
	}
	p := &Plan{Merged: map[Name][]Name{}, listed: deltas}
	for _, t := range h.Timelines {
		end := slices.MinFunc(h.Unended(), func(a, b *Timeline) int { return byCreation(a.Newest(), b.Newest()) }).Newest().Created
		p.addTimeline(byTimeline[storedID(t.ID)], t.Snapshots, end.Add(-keep))
		delete(byTimeline, storedID(t.ID))
	}
	for _, orphans := range byTimeline { // their snapshot may not be uploaded yet
		p.addTimeline(orphans, nil, time.Time{})
	}
	return p
}

func (p *Plan) addTimeline(deltas []Stored, verified []*snapshot.Manifest, begin time.Time) {
	if i := oldestNeeded(deltas, verified, begin); i >= 0 {
		verified = verified[i:]
		deltas = p.addOld(deltas, verified[0])
	}
	deltas = p.addMerged(deltas)
	p.Stay += len(deltas)
	p.addBases(deltas, verified)
}

// oldestNeeded returns the position of the last snapshot before begin, or -1. If nothing was shipped
// since then, it selects the newest snapshot. If that snapshot's manager may have left, it selects an
// earlier snapshot of a remaining manager.
func oldestNeeded(deltas []Stored, verified []*snapshot.Manifest, begin time.Time) int {
	i := len(verified) - 1
	if !slices.ContainsFunc(deltas, func(d Stored) bool { return d.Until.After(begin) }) {
		return i
	}
	for i >= 0 && verified[i].Created.After(begin) {
		i--
	}
	oldest := i
	for j := i - 1; j >= 0; j-- {
		if next := nextOfMember(verified, j); next > i && !outlasts(verified, i, j) && Reach(verified[j], deltas) > verified[i].Contents.Index {
			oldest = j
		}
	}
	return oldest
}

func sameMember(a, b *snapshot.Manifest) bool {
	return a.Contents.NodeID == b.Contents.NodeID && a.Contents.RaftID == b.Contents.RaftID
}

// nextOfMember returns the position of the next snapshot of the same raft member, or i.
func nextOfMember(verified []*snapshot.Manifest, i int) int {
	return i + 1 + slices.IndexFunc(verified[i+1:], func(m *snapshot.Manifest) bool { return sameMember(m, verified[i]) })
}

// outlasts reports whether the node of the snapshot base is known to remain a manager for as long as
// the snapshot other could be needed. A recovery can only begin with the snapshot of a node that is
// still a manager at the requested point.
func outlasts(verified []*snapshot.Manifest, base, other int) bool {
	return slices.ContainsFunc(verified[nextOfMember(verified, other):], func(m *snapshot.Manifest) bool { return sameMember(m, verified[base]) })
}

// addOld adds the deltas that cannot continue the snapshot to the plan, and returns the rest. Time
// alone is not enough, because the snapshot's manager may have lagged.
func (p *Plan) addOld(deltas []Stored, oldest *snapshot.Manifest) (rest []Stored) {
	c := oldest.Contents
	for _, d := range deltas {
		if d.Until.Before(oldest.Created) && (d.Last < c.Commit || (d.Leadership < c.Term && d.First > c.Index)) {
			p.Old = append(p.Old, d.Name)
		} else {
			rest = append(rest, d)
		}
	}
	return rest
}

// addMerged adds the small deltas that a merged delta contains to the plan, and returns the rest.
// Overlapping small deltas are kept, because they may belong to two histories.
func (p *Plan) addMerged(deltas []Stored) (rest []Stored) {
	merged := newMerges(deltas, PointInTime{})
	small := slices.DeleteFunc(deltas, func(d Stored) bool { return d.Merged })
	reach := uint64(0)
	for i, d := range small {
		overlaps := d.First <= reach || (i+1 < len(small) && small[i+1].First <= d.Last)
		reach = max(reach, d.Last)
		if m := merged.covering(d.Name); m != nil && !overlaps {
			p.Merged[m.Name] = append(p.Merged[m.Name], d.Name)
		} else {
			rest = append(rest, d)
		}
	}
	return slices.SortedStableFunc(slices.Values(append(rest, merged...)), byFirst)
}

// addBases keeps each snapshot that deltas continue or end at, unless it is reachable from an earlier
// snapshot.
func (p *Plan) addBases(deltas []Stored, verified []*snapshot.Manifest) {
	base := -1
	reach := uint64(0)
	for i, m := range verified {
		index := m.Contents.Index
		touches := func(d Stored) bool {
			return d.First <= index+1 && (index < d.Last || (index == d.Last && m.Committed != nil))
		}
		if !slices.ContainsFunc(deltas, touches) {
			continue
		}
		isReachable := base >= 0 && index <= min(reach, verified[base].Contents.Index+baseDistance)
		if isReachable && sameEra(verified[base], m) && outlasts(verified, base, i) {
			continue
		}
		base, reach = i, Reach(m, deltas)
		p.Bases = append(p.Bases, m.Name)
	}
}

// sameEra reports whether no election, recovery or change of keys lies between
// two snapshots.
func sameEra(before, after *snapshot.Manifest) bool {
	a := before.Contents
	b := after.Contents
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
