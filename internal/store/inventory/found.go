package inventory

import (
	"cmp"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// Data on a new node is trusted only with evidence: an audit has verified it, a restore has put it there, or a backup has compared it.

// needsEvidence reports whether nothing shows yet that the files on a node continue their copy in base.
func (s *Service) needsEvidence(base *volumes.Backup, nodeID string, d workload.Data) bool {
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
		return !isOwnAndCompared || !s.needsEvidence(base, it.NodeID, d)
	})
}
