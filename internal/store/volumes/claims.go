package volumes

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/delta"
)

// ErrTimelineUnknown means that the backups of a swarm cannot be distinguished from the backups of its copy.
var ErrTimelineUnknown = errors.New("no backup of a volume is removed, because the timeline of this swarm is not known")

// Claims decides which backups of a swarm may still be needed by another swarm with the same cluster ID.
//
// A copy and a real recovery look the same at first. So a swarm removes what it has inherited only after its ancestor
// has written nothing for delta.RivalPeriod, and never if that ancestor has made a backup since the fork.
type Claims struct {
	own workload.Lineage
	// ancestors are those that may be running.
	ancestors []string
	// newest has the timeline that would restore a backup, by the name of the backup.
	newest map[string]string
	// forked is when the snapshots or the machines show a fork without a recovery, or zero. Both sides have one lineage.
	// forkParent is the timeline that was left, while it may be running.
	forked     time.Time
	forkParent string
	// rivals are the recent backups of manual copies.
	rivals []*Backup
}

// Claims determines which backups other swarms may still need. all has the backups of all timelines. gone lists the
// timelines whose other swarms are known to have ended. It may return ErrTimelineUnknown and
// delta.ErrNoTimeline.
func (x *Index) Claims(all []*Backup, history *delta.History, machines workload.Machines, gone []string, now time.Time) (*Claims, error) {
	own := x.lineage
	c := &Claims{own: own, newest: map[string]string{}}
	found := findTimelines(own, all, history)
	for _, id := range gone {
		if found.get(id) == nil && history.Get(id) == nil {
			return nil, fmt.Errorf("%q: %w; the store has %s", id, delta.ErrNoTimeline, found)
		}
	}
	if own.Own().ID == workload.UnknownTimeline {
		return nil, fmt.Errorf("%w: its label swarmdr.timeline is invalid", ErrTimelineUnknown)
	}
	unended := history.Unended()
	alike := slices.DeleteFunc(slices.Clone(unended), func(t *delta.Timeline) bool { return recoveryOf(t) != own.Own().ID })
	if len(alike) > 1 {
		return nil, fmt.Errorf("%w: it may be %s or %s", ErrTimelineUnknown, alike[0], alike[1])
	}
	isRecent := func(at time.Time) bool { return now.Sub(at) < delta.RivalPeriod }
	if len(alike) == 1 && alike[0].ID != own.Own().ID {
		c.forked = alike[0].Started
		if isRecent(c.forked) && !slices.Contains(gone, alike[0].Parent) {
			c.forkParent = alike[0].Parent
		}
	}
	if machines.Timeline == own.Own().ID && machines.Moved.After(c.forked) {
		c.forked = machines.Moved
		if isRecent(c.forked) && !slices.Contains(gone, own.Own().ID) {
			c.forkParent = own.Own().ID
		}
	}
	for _, b := range all {
		if x.isFromManualCopy(b) && isRecent(b.Started) && !slices.Contains(gone, x.TimelineOf(b)) {
			c.rivals = append(c.rivals, b)
		}
	}
	for _, t := range found {
		id := t.Own().ID
		i := own.Index(id)
		switch {
		case slices.Contains(gone, id), id == own.Own().ID:
		case i >= 0:
			left := own[i+1].Started
			hasSnapshots := slices.ContainsFunc(unended, func(s *delta.Timeline) bool { return recoveryOf(s) == id && s.Until.After(left) })
			if isRecent(left) || t.lastBackup.After(left) || hasSnapshots {
				c.ancestors = append(c.ancestors, id)
			}
		case isRecent(t.until):
			c.claimNewest(t.Lineage, all)
		}
	}
	return c, nil
}

// claimNewest claims the last good backup that another swarm has of each service on each node.
func (c *Claims) claimNewest(other workload.Lineage, all []*Backup) {
	hasGood := map[[2]string]bool{}
	for _, b := range NewestFirst(all) {
		series := [2]string{b.Service, b.NodeID}
		if !hasGood[series] && len(b.Suspect) == 0 && b.isPartOf(other) {
			c.newest[b.Name()] = other.Own().ID
			hasGood[series] = !b.Damaged
		}
	}
}

// IsInherited reports whether a backup of the swarm was made before its last fork.
func (c *Claims) IsInherited(b *Backup) bool {
	return b.lineageIn(c.own).Own().ID != c.own.Own().ID || b.Started.Before(c.forked)
}

// Of returns the ID of another timeline that may need a backup, or "".
func (c *Claims) Of(b *Backup) string {
	for _, id := range c.ancestors {
		if b.isPartOf(c.own[:c.own.Index(id)+1]) {
			return id
		}
	}
	if c.forkParent != "" && b.isPartOf(c.own) && c.IsInherited(b) {
		return c.forkParent
	}
	for _, rival := range c.rivals {
		isShared := b.Started.Before(rival.Started) && !rival.RunLog.Diverges(b.RunLog)
		if isShared {
			return rival.RunLog.Timeline
		}
	}
	return c.newest[b.Name()]
}
