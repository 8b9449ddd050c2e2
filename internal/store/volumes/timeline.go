package volumes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Follow limits Newest and All to the backups of one swarm: the backups in its own timeline, and the backups made
// in each ancestor before the swarm left that ancestor.
func (x *Index) Follow(l workload.Lineage) { x.FollowSwarm(l, workload.RunLog{}, time.Time{}) }

// FollowSwarm is like Follow, but also leaves out the backups that a manual copy of the swarm has made in the same
// timeline. read is when the running swarm had this log. It is zero for a snapshot, after which the swarm went on.
func (x *Index) FollowSwarm(l workload.Lineage, runs workload.RunLog, read time.Time) {
	x.lineage = l.OrInitial()
	x.runs = runs
	x.runsRead = read
}

// isFromManualCopy reports whether b comes from a run that the swarm's run log should list, but does not.
func (x *Index) isFromManualCopy(b *Backup) bool {
	if x.runs.Diverges(b.RunLog) {
		return true
	}
	timeline := x.lineage.Own().ID
	if x.runs.Timeline != timeline || b.RunLog.Timeline != timeline || !b.Started.Before(x.runsRead) {
		return false
	}
	if x.runs.IsSame(b.RunLog) {
		return b.RunLog.Count > x.runs.Count
	}
	return b.Started.After(x.runs.Begun)
}

// Lineage returns what the index follows, or nil.
func (x *Index) Lineage() workload.Lineage { return x.lineage }

// Includes reports whether a backup belongs to the swarm that the index follows.
func (x *Index) Includes(b *Backup) bool {
	return x.lineage == nil || (b.isPartOf(x.lineage) && !x.isFromManualCopy(b))
}

// IsInherited reports whether a backup is not from the present timeline of the swarm that the index follows.
func (x *Index) IsInherited(b *Backup) bool { return x.TimelineOf(b) != x.lineage.Own().ID }

// TimelineOf returns the ID of the timeline in which a backup was made.
func (x *Index) TimelineOf(b *Backup) string { return b.lineageIn(x.lineage).Own().ID }

func (b *Backup) isPartOf(l workload.Lineage) bool {
	return l.Contains(b.lineageIn(l).Own().ID, b.Started)
}

// lineageIn returns the lineage of a record. A record from a release without timelines belongs to the last timeline
// of l that such a release had begun when the backup started.
func (b *Backup) lineageIn(l workload.Lineage) workload.Lineage {
	if len(b.Lineage) > 0 {
		return b.Lineage
	}
	for i, f := range slices.Backward(l) {
		if f.Legacy && !b.Started.Before(f.Started) {
			return l[:i+1]
		}
	}
	return workload.Lineage{}.OrInitial()
}

// noteNewer sets Notes from the backups that a search has found, and those that it has left out.
func (x *Index) noteNewer(found, leftOut []*Backup) {
	newest := map[string]time.Time{}
	for _, b := range found {
		newest[b.Service] = later(newest[b.Service], b.Started)
	}
	for _, b := range leftOut {
		if b.Method == workload.Save || !b.Started.After(newest[b.Service]) {
			continue
		}
		text := fmt.Sprintf("timeline %s has newer backups of volumes, but they belong to another copy of this swarm and are not used. "+
			"Timeline %s is used. `swarmdr volume list` shows both", x.TimelineOf(b), x.lineage.Own().ID)
		if x.isFromManualCopy(b) {
			text = "this swarm has not made the newest backups of volumes, so they are not used. Either a copy of the swarm runs, or its managers " +
				"were reset to an earlier state. In that case, restore them with --timeline " + x.TimelineOf(b)
		}
		if !slices.Contains(x.Notes, text) {
			x.Notes = append(x.Notes, text)
		}
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// timeline is what the records and the snapshots show of one timeline.
type timeline struct {
	workload.Lineage
	// lastBackup is when its newest backup of volumes began. until is its last known write of any kind.
	lastBackup, until time.Time
}

type timelines []*timeline

// findTimelines returns the timelines in the order in which they began. own may be nil.
func findTimelines(own workload.Lineage, all []*Backup, history *delta.History) (found timelines) {
	found.add(own.OrInitial())
	for _, b := range all {
		t := found.add(b.lineageIn(own))
		t.lastBackup = later(t.lastBackup, b.Started)
		t.until = later(t.until, b.Started)
	}
	for _, stored := range history.Timelines {
		t := found.get(recoveryOf(stored))
		if t == nil && stored.ID == stored.Recovery {
			parent := cmp.Or(found.get(recoveryOf(history.Get(stored.Parent))), found[0])
			t = found.add(append(slices.Clone(parent.Lineage), workload.Fork{ID: stored.ID, Started: stored.Started}))
		}
		if t != nil {
			t.until = later(t.until, stored.Until)
		}
	}
	slices.SortStableFunc(found, func(a, b *timeline) int { return a.Own().Started.Compare(b.Own().Started) })
	return found
}

// recoveryOf returns the timeline of the backups of volumes that belong to a timeline of snapshots, which may be nil.
// The two differ after a fork without a recovery, which only the raft log shows.
func recoveryOf(t *delta.Timeline) string {
	if t == nil {
		return workload.InitialTimeline
	}
	return cmp.Or(t.Recovery, workload.InitialTimeline)
}

// add adds the timelines of a lineage, and returns the last one.
func (all *timelines) add(l workload.Lineage) (t *timeline) {
	for i, f := range l {
		if t = all.get(f.ID); t == nil {
			t = &timeline{Lineage: l[:i+1], until: f.Started}
			*all = append(*all, t)
		}
	}
	return t
}

func (all timelines) get(id string) *timeline {
	for _, t := range all {
		if t.Own().ID == id {
			return t
		}
	}
	return nil
}

func (all timelines) String() string {
	var texts []string
	for _, t := range all {
		if t.until.IsZero() {
			texts = append(texts, t.Own().ID)
		} else {
			texts = append(texts, fmt.Sprintf("%s (last write at %s)", t.Own().ID, units.Timestamp(t.until)))
		}
	}
	return strings.Join(texts, " and ")
}

// HasForks reports whether backups are from several timelines.
func HasForks(all []*Backup) bool {
	return slices.ContainsFunc(all, func(b *Backup) bool { return b.Lineage.Own().ID != all[0].Lineage.Own().ID })
}

// ChooseTimeline returns the lineage of the timeline id. Without an ID, it chooses the timeline that was live at a
// time, or else is live now, with delta.History.Latest. notes explain such a choice. It may return
// delta.ErrNoTimeline and delta.ErrSeveralTimelines.
func ChooseTimeline(all []*Backup, history *delta.History, id string, at time.Time) (_ workload.Lineage, notes []string, _ error) {
	found := findTimelines(nil, all, history)
	if id == "" {
		history = found.addTo(history, at)
		live := history.Unended()
		chosen := live[0]
		if slices.ContainsFunc(live, func(t *delta.Timeline) bool { return recoveryOf(t) != recoveryOf(chosen) }) {
			var err error
			if chosen, err = history.Latest(); err != nil {
				return nil, nil, fmt.Errorf("choose the backups of volumes: %w", err)
			}
			notes = history.Explain(chosen, delta.PointInTime{})
		}
		id = chosen.ID
	}
	if stored := history.Get(id); stored != nil {
		id = recoveryOf(stored)
	}
	if t := found.get(id); t != nil {
		return t.Lineage, notes, nil
	}
	return nil, nil, fmt.Errorf("%q: %w; the store has %s", id, delta.ErrNoTimeline, found)
}

// addTo returns a copy of a history in which the backups of volumes count as writes. It ends at a time, unless that is zero.
func (all timelines) addTo(history *delta.History, at time.Time) *delta.History {
	history = delta.Union([]*delta.History{history})
	for _, t := range all {
		own := t.Own()
		if history.Get(own.ID) == nil {
			fork := snapshot.Timeline{ID: own.ID, Recovery: own.ID, Started: own.Started, Follows: own.Started}
			history.Timelines = append(history.Timelines, &delta.Timeline{Timeline: fork, Until: own.Started, Snapshots: []*snapshot.Manifest{{}}})
		}
		writer := history.Get(own.ID)
		for _, stored := range history.Timelines {
			if recoveryOf(stored) == own.ID && stored.Until.After(writer.Until) {
				writer = stored
			}
		}
		writer.Until = later(writer.Until, t.lastBackup)
	}
	slices.SortStableFunc(history.Timelines, func(a, b *delta.Timeline) int { return a.Follows.Compare(b.Follows) })
	if at.IsZero() {
		return history
	}
	history.Timelines = slices.DeleteFunc(history.Timelines, func(t *delta.Timeline) bool { return t.Started.After(at) })
	for _, t := range history.Timelines {
		if t.Until.After(at) {
			t.Until = at
		}
	}
	return history
}
