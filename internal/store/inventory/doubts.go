package inventory

import (
	"cmp"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// A doubt passes from each copy to the next, because data that was emptied may grow again. It ends with a setting that allows
// it, when the operator accepts the data, or when a restore replaces that data with a copy that has all which it should have.
// A doubt about the mounts or the method also ends when the service has the old ones again.

// accepts reports whether the settings now allow what has raised a doubt about b.
func (s *Service) accepts(b *volumes.Backup, doubt volumes.Doubt) bool {
	if doubt.Kind == volumes.Open { // it lasts exactly as long as its note
		it := &Item{Home: workload.Home{NodeID: b.NodeID, Data: []workload.Data{doubt.Data}}}
		return len(s.inventory.openMounts(s, it)) == 0
	}
	if doubt.Kind != volumes.FilesShrunk {
		return s.Policy != nil && s.Policy.Varies
	}
	return !slices.ContainsFunc(b.Parts, func(p volumes.Part) bool {
		if doubt.Data == (workload.Data{}) {
			return slices.Contains(b.Shrunk, p.Target) && s.compares(p)
		}
		return p.Data == doubt.Data && s.compares(p)
	})
}

// ownDoubts returns the lasting doubts about the newest backup of an item, apart from those that belong to a share.
func (s *Service) ownDoubts(it *Item) (all []volumes.Doubt) {
	b := it.Backup
	if b == nil || b.Service != s.Name || b.LacksOnlyPause() {
		return nil
	}
	for _, doubt := range b.AllDoubts() {
		if s.shares[doubt.Data] == nil && !s.accepts(b, doubt) && !s.isRemounted(it, doubt) {
			all = append(all, doubt)
		}
	}
	return all
}

// ShareDoubts returns the lasting doubts about data on a share, whichever backup has raised them.
func (s *Service) ShareDoubts(d workload.Data) (all []volumes.Doubt) {
	h := s.shares[d]
	if h == nil || h.isRestored {
		return nil
	}
	last := s.viewOf(h.backups[0])
	for _, doubt := range last.AllDoubts() {
		if doubt.Data == d && !s.accepts(last, doubt) {
			all = append(all, doubt)
		}
	}
	return all
}

// localDoubts returns ownDoubts, or else those that the first backup after a move will get.
func (s *Service) localDoubts(it *Item) []volumes.Doubt {
	doubts := s.ownDoubts(it)
	if len(doubts) == 0 && s.hasLeftData(it) {
		return s.moveDoubts(it.Left, it.Left.Hostname, it.Hostname)
	}
	return doubts
}

// DoubtsAfter returns the doubts about an item that would outlast a restore of this data.
func (s *Service) DoubtsAfter(it *Item, restored ...workload.Data) []volumes.Doubt {
	doubts := s.outlasting(it, s.localDoubts(it), restored)
	for _, d := range s.Wanted(it) {
		if !slices.Contains(restored, d) {
			doubts = append(doubts, s.ShareDoubts(d)...)
		}
	}
	return doubts
}

// outlasting returns an item's own doubts that no restore has ended since its newest backup. restored adds to what the
// swarm has noted.
func (s *Service) outlasting(it *Item, doubts []volumes.Doubt, restored []workload.Data) []volumes.Doubt {
	if len(doubts) == 0 {
		return nil
	}
	good := s.AsMounted(cmp.Or(it.Left, it.Good))
	since := cmp.Or(it.Backup, good).Started
	if it.Left != nil && it.Left.Started.After(since) {
		since = it.Left.Started
	}
	isRestored := func(d workload.Data) bool {
		return slices.Contains(restored, d) || s.wasReplacedSince(it.NodeID, good.CopyOf(d), since)
	}
	var own, needed []workload.Data
	for _, p := range cmp.Or(good, it.Backup).Parts {
		if s.shares[p.Data] == nil || it.isOnShare {
			own = append(own, p.Data)
		}
	}
	for _, d := range s.Wanted(it) {
		p, _ := good.Part(d)
		if slices.Contains(own, d) && s.Writes(d) && s.compares(p) {
			needed = append(needed, d)
		}
	}
	isWhole := slices.ContainsFunc(own, isRestored) && len(slices.DeleteFunc(needed, isRestored)) == 0
	return slices.DeleteFunc(slices.Clone(doubts), func(doubt volumes.Doubt) bool {
		if !slices.Contains(own, doubt.Data) || !slices.Contains(s.Wanted(it), doubt.Data) { // no restore can address it
			return isWhole
		}
		return isRestored(doubt.Data) || (doubt.Kind == volumes.Moved && isWhole)
	})
}

// isEnough reports whether a copy with these gaps has all that the service wants of its last good copy.
func (s *Service) isEnough(gaps workload.Gaps, good volumes.DataCopy) bool {
	allowed := good.Gaps()
	if s.Policy != nil {
		allowed.ExcludedFiles = slices.Concat(allowed.ExcludedFiles, s.Policy.ExcludeFiles)
	}
	return good.Backup == nil || gaps.AreWithin(allowed)
}

// wasReplacedSince reports whether the restore of any service has put enough in the place of the data of a good copy.
func (s *Service) wasReplacedSince(nodeID string, good volumes.DataCopy, since time.Time) bool {
	return slices.ContainsFunc(s.restoresSince(nodeID, good.Data, since, workload.Place.Contains), func(note workload.RestoredMount) bool {
		return s.isEnough(note.Gaps, good)
	})
}

// wasRestoredSince reports whether the restore of any service may have changed some of the data on a node.
func (s *Service) wasRestoredSince(nodeID string, d workload.Data, since time.Time) bool {
	isRestore := func(note workload.RestoredMount) bool { return note.FoundOn == "" }
	return slices.ContainsFunc(s.restoresSince(nodeID, d, since, workload.Place.Overlaps), isRestore)
}

// restoresSince returns the notes about the mounts that have some relation to the data, under any name.
func (s *Service) restoresSince(nodeID string, d workload.Data, since time.Time, relates func(mount, at workload.Place) bool) []workload.RestoredMount {
	x := s.inventory
	if x == nil {
		return nil
	}
	runs := x.Model.Policy().Runs
	notes := slices.Clone(runs.RestoredMounts)
	for _, note := range runs.Restored {
		if note.ByMount || !note.At.After(since) {
			continue
		}
		other := cmp.Or(x.Service(note.Service), &Service{})
		for _, mounted := range append(other.LocalData(), d) { // its spec may have a template for d
			if other.MountOf(mounted).Source != "" {
				notes = append(notes, workload.RestoredMount{Placed: note.Placed, Data: mounted, At: note.At})
			}
		}
	}
	at := x.Model.PlaceOf(s.Name, nodeID, d)
	return slices.DeleteFunc(notes, func(note workload.RestoredMount) bool {
		return !note.At.After(since) || !relates(x.Model.PlaceOf(note.Service, note.NodeID, note.Data), at)
	})
}
