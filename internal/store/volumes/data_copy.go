package volumes

import "github.com/swarmdr/swarmdr/internal/rules/workload"

// DataCopy is the copy of one volume or path in a backup.
type DataCopy struct {
	Backup *Backup
	Part
}

// CopyOf returns the copy of d. b may be nil, or lack that data.
func (b *Backup) CopyOf(d workload.Data) DataCopy {
	p, _ := b.Part(d)
	return DataCopy{b, p}
}

// Gaps returns what the copy lacks.
func (c DataCopy) Gaps() workload.Gaps {
	if c.Backup == nil {
		return workload.Gaps{}
	}
	return workload.Gaps{ExcludedFiles: c.Backup.ExcludedFiles, LiveDatabase: c.LiveDatabase}
}

// Lacks returns the patterns of the files that only the other copy has. Services whose data a node has copied at once have
// the same restic snapshot, with the files that any of them wants.
func (c DataCopy) Lacks(other DataCopy) []string {
	if c.Snapshot != "" && c.Snapshot == other.Snapshot {
		return nil
	}
	return c.Gaps().ExcludedBeyond(other.Gaps())
}

// IsBetterThan chooses between two good copies of the same data. Unless one is in a damaged repository:
//
//  1. A consistent copy of a database beats one that may be torn, because that may be of no use at all.
//  2. A copy beats one that excludes some of its files.
//  3. Otherwise the newer one wins.
func (c DataCopy) IsBetterThan(other DataCopy) bool {
	hasAll := len(c.Gaps().ExcludedBeyond(other.Gaps())) == 0
	otherHasAll := len(other.Gaps().ExcludedBeyond(c.Gaps())) == 0
	switch {
	case c.Backup.Damaged != other.Backup.Damaged:
		return other.Backup.Damaged
	case c.isConsistent() && other.mayBeTorn():
		return true
	case other.isConsistent() && c.mayBeTorn():
		return false
	case hasAll != otherHasAll:
		return hasAll
	case c.LiveDatabase != other.LiveDatabase:
		return other.LiveDatabase
	}
	return c.Backup.Started.After(other.Backup.Started)
}

// isConsistent includes the paused copy of a database that swarmdr does not recognize.
func (c DataCopy) isConsistent() bool {
	isPaused := c.Backup.Method == workload.Pause && c.Changed == 0
	return !c.LiveDatabase && (c.Database != "" || isPaused)
}

func (c DataCopy) mayBeTorn() bool { return !c.isConsistent() && (c.LiveDatabase || c.Changed > 0) }
