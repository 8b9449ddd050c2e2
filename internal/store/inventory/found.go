package inventory

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// Data on a new host or a new node is trusted only with evidence: it equals its backup, it is in the very directory that was
// backed up, a restore has put it there, or a backup has compared it.

// FoundFiles is what a node has seen of the files that it had before a recovery.
type FoundFiles struct {
	// Created is since when their directory has had one of them. Unless IsMeasured is set, only that and FileSystem may be known.
	volumes.Part
	IsMeasured bool
	// HasSameContents means that each file was compared with its copy.
	HasSameContents bool
	// Rearranged is when a directory last gained or lost an entry.
	Rearranged time.Time
}

// NeedsEvidence reports whether a recovery must show that the files on a node continue their copy in base. No label
// or flag of a mount spares it that.
func (s *Service) NeedsEvidence(base *volumes.Backup, nodeID string, d workload.Data) bool {
	old, _ := base.Part(d)
	switch {
	case old.Files == 0:
		return false
	case s.inventory.Model.BelongsToOthers(s.Service, nodeID, d): // their backups decide
		return false
	}

	// A restore in an earlier timeline may have been on another host with this node ID.
	since := slices.MaxFunc([]time.Time{base.Started, s.inventory.Model.Lineage().Own().Started}, time.Time.Compare)
	return len(s.restoresSince(nodeID, d, since, workload.Place.Overlaps)) == 0
}

// WhyOtherFiles returns a clause on why the files that a node has found do not continue their copy in base, or "" if they do.
func (s *Service) WhyOtherFiles(base *volumes.Backup, nodeID string, now FoundFiles) string {
	old, _ := base.Part(now.Data)
	switch {
	case now.Equals(base):
		return ""
	case now.IsMeasured && s.StateOf(base, nodeID, now.Data, now.Measurement).IsLost():
		return now.Data.String() + " lacks much of what the backup has"
	case now.isInDirectoryOf(base, old):
		return ""
	case !now.IsMeasured:
		return now.Data.String() + " could not be compared with the backup"
	}
	return fmt.Sprintf("%s has %s, and the backup has %s, but nothing shows that these are the old files", now.Data, describeWithTime(now.Measurement), describeWithTime(old.Measurement))
}

func describeWithTime(m volumes.Measurement) string {
	if m.Modified.IsZero() {
		return m.Describe()
	}
	return m.Describe() + " (the newest of " + units.Time(m.Modified) + ")"
}

// Equals reports whether the files are known to be those of their copy in base.
func (now FoundFiles) Equals(base *volumes.Backup) bool {
	old, _ := base.Part(now.Data)
	return now.HasSameContents || isUnchanged(old.Measurement, now.Measurement)
}

// isInDirectoryOf needs the times, because two hosts from one image have file systems that look the same.
func (now FoundFiles) isInDirectoryOf(base *volumes.Backup, old volumes.Part) bool {
	if !now.HasFileSystemOf(old.Measurement) || now.Created.IsZero() || now.Created.After(base.Finished) {
		return false
	}
	lacksNewestFile := now.IsMeasured && now.Modified.Before(old.Modified)
	if lacksNewestFile && !now.Rearranged.After(base.Started) { // an older image of that disk, and no deletion
		return false
	}
	replacesItsFiles := old.Database == volumes.Redis
	return replacesItsFiles || !now.DatabaseCreated.After(base.Finished) // the image may have had the other files
}

// hasSurvived reports whether a recovery has kept the files of a new part since base was made.
func (s *Service) hasSurvived(base *volumes.Backup, nodeID string, p volumes.Part) bool {
	return slices.ContainsFunc(s.restoresSince(nodeID, p.Data, base.Started, workload.Place.Contains), func(note workload.RestoredMount) bool {
		return note.FoundOn != "" && p.HasFileSystemOf(volumes.Measurement{FileSystem: note.FoundOn}) && !p.Created.After(note.At)
	})
}

// UnverifiedData returns what a service uses on a node that has only inherited its backup from another node, such as a host that
// has joined again under its old name.
func (x *Inventory) UnverifiedData(s *Service, it *Item) []workload.Data {
	b := it.Backup
	if b == nil || b.NodeID == it.NodeID || it.isOnShare {
		return nil
	}
	if _, isHeld := s.Hold(); isHeld || x.asSettled(s, it).isSettled || x.MovedFrom(s, it) != "" { // these have their own findings
		return nil
	}
	base := cmp.Or(it.Good, b)
	return slices.DeleteFunc(slices.Clone(s.Wanted(it)), func(d workload.Data) bool {
		old, _ := base.Part(d)
		isOwnAndCompared := slices.Contains(it.InUse, d) && s.shares[d] == nil && s.compares(old)
		return !isOwnAndCompared || !s.NeedsEvidence(base, it.NodeID, d)
	})
}
