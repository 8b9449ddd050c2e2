package inventory

import (
	"cmp"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// SharedCopy returns the copy of data on a share that goes with the backup b of a service. Any node and any service may have
// made it, under any name.
func (x *Inventory) SharedCopy(s *Service, b *volumes.Backup, d workload.Data) volumes.DataCopy {
	own := b.CopyOf(d)
	if b.Covers(d) && (own.Ambiguous || b.Method == workload.Dump) { // the files beside a dump stay with it
		return own
	}
	if good := s.SharedBackup(d); good != nil && good.Dump == "" && (!b.Covers(d) || isUpdateOf(good.CopyOf(d), own)) {
		own = good.CopyOf(d)
	}
	_, hasOptions := own.Backup.VolumeOptions[d.Source]
	if !own.Backup.Covers(d) || hasOptions || slices.ContainsFunc(own.Backup.Parts, own.IsOneDatabaseWith) {
		return own
	}
	best := own
	for _, c := range x.GoodCopies(x.Model.PlaceOf(s.Name, "", d)) {
		if x.mayReplace(s, c, own) && c.IsBetterThan(best) {
			best = c
		}
	}
	return best
}

// isUpdateOf takes two copies from the history of one service, whose exclusions may have changed.
func isUpdateOf(c, old volumes.DataCopy) bool {
	return c.Backup.Started.After(old.Backup.Started) && (!c.LiveDatabase || c.IsBetterThan(old))
}

// mayReplace reports whether a service can use the copy c of another service in place of its own.
func (x *Inventory) mayReplace(s *Service, c, own volumes.DataCopy) bool {
	home := x.homeOf(c.Backup)
	isUsable := c.Backup.Dump == "" && !c.Ambiguous && c.Backup.HasWhole(c.Part, c.Data)
	hasMore := len(own.Gaps().ExcludedBeyond(c.Gaps())) > 0
	repairsDatabase := own.LiveDatabase && !c.LiveDatabase
	switch {
	case !isUsable, len(c.Lacks(own)) > 0, !x.MaySupply(s, workload.Node{ID: home.NodeID, Hostname: home.Hostname}):
		return false
	case isSameRun(c.Backup, own.Backup), c.Backup.Started.Before(own.Backup.Started):
		return hasMore || repairsDatabase
	}
	return !s.hasDoubtedBy(c.Backup, own)
}

// hasDoubtedBy reports whether the service has found a loss after its own good copy, and no later than the run of b. The
// further files in the copy of another service can hide that loss.
func (s *Service) hasDoubtedBy(b *volumes.Backup, own volumes.DataCopy) bool {
	return len(s.ShareDoubts(own.Data)) > 0 && slices.ContainsFunc(s.shares[own.Data].backups, func(suspect *volumes.Backup) bool {
		isNoLater := isSameRun(suspect, b) || suspect.Started.Before(b.Started)
		return !suspect.HasGood(own.Data) && suspect.Started.After(own.Backup.Started) && isNoLater
	})
}

// GoodCopies returns the last good copy that each service has of the files in a place.
func (x *Inventory) GoodCopies(at workload.Place) (all []volumes.DataCopy) {
	for _, s := range x.Services {
		for _, it := range s.Items {
			for _, d := range s.Wanted(it) {
				c := cmp.Or(s.SharedBackup(d), it.Good).CopyOf(d)
				isGood := c.Backup != nil && c.Backup.HasGood(d) && !c.Backup.Damaged && s.compares(c.Part)
				if isGood && at.Is(x.Model.PlaceOf(s.Name, it.NodeID, d)) {
					all = append(all, c)
				}
			}
		}
	}
	return all
}

// UncountedFiles returns the patterns that the measurements of a backup leave out. Services whose data a node has copied at once
// exclude only what they all exclude.
func (x *Inventory) UncountedFiles(b *volumes.Backup) []string {
	patterns := slices.Clone(b.ExcludedFiles)
	for _, other := range x.records.Newest {
		if len(patterns) > 0 && slices.ContainsFunc(other.SnapshotIDs(), func(id string) bool { return slices.Contains(b.SnapshotIDs(), id) }) {
			patterns = slices.DeleteFunc(patterns, func(pattern string) bool { return !slices.Contains(other.ExcludedFiles, pattern) })
		}
	}
	return patterns
}

// NewestShared returns the newest backup of data on a share even if it is suspect, or nil.
func (s *Service) NewestShared(d workload.Data) *volumes.Backup {
	if h := s.shares[d]; h != nil {
		return h.backups[0]
	}
	return nil
}
