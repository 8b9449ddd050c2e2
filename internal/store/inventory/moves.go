package inventory

import (
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// addMove sets MovedFrom and Remedies.Move. The backups show where the data belongs. Without a good one, the tasks do.
func (x *Inventory) addMove(c *Coverage, s *Service, it *Item) {
	if len(it.InUse) == 0 || it.isOnShare || s.Action == workload.Exclude {
		return
	}
	var from workload.Node
	switch {
	case it.Left != nil:
		from = workload.Node{ID: it.Left.NodeID, Hostname: it.Left.Hostname}
	case it.Good != nil && showsMove(it.Backup):
		from = workload.Node{ID: it.Good.NodeID, Hostname: it.Good.Hostname}
	default:
		from = x.moveWithoutBackup(s, it).From
		c.MovedWithoutBackup = from.ID != ""
	}
	if heir, exists := x.heirOfLeftData(s, it); exists {
		from = heir
	}
	c.MovedFrom = from.Name()
	c.Remedies.Move = x.Model.ReturnSteps(s.Name, from.ID)
}

// heirOfLeftData returns the running node on which the data that an item lacks was restored last, as by a recovery. The service
// may have written there and moved on before the next backup.
func (x *Inventory) heirOfLeftData(s *Service, it *Item) (heir workload.Node, exists bool) {
	b := it.Left
	if b == nil && showsMove(it.Backup) {
		b = it.Good
	}
	if b == nil {
		return heir, false
	}

	since := b.Finished
	for _, n := range x.nodes {
		restored := x.Model.Policy().Runs.RestoredAt(s.Name, n.ID)
		if n.Ready && !s.isHome(n.ID) && restored.After(since) {
			heir, since = n, restored
		}
	}
	hasGoneBack := x.Model.HasStoppedSince(s.Name, b.NodeID, since) && x.isReady(b.NodeID)
	return heir, heir.ID != "" && !hasGoneBack
}

// moveWithoutBackup returns the zero Move unless a service without any good backup has got a new volume on the node of an
// item. Docker creates no host path, so one that exists on both nodes may be on a share that no node has reported yet.
func (x *Inventory) moveWithoutBackup(s *Service, it *Item) workload.Move {
	isGood := func(b *volumes.Backup) bool { return len(b.Suspect) == 0 }
	if _, isHeld := s.Hold(); isHeld || s.Job || slices.ContainsFunc(x.newest[s.Name], isGood) {
		return workload.Move{}
	}
	data := it.InUse
	if s.Requested() {
		data = s.Wanted(it)
	}
	isMissed := func(d workload.Data) bool {
		m := s.MountOf(d)
		isPlainVolume := d.Kind == workload.Volume && m.Options["device"] == "" && !x.Model.IsShared(s.Name, d)
		return isPlainVolume && !m.ReadOnly && s.compares(volumes.Part{Data: d, Target: m.Target})
	}
	for _, move := range x.Model.Strays(s.Name) {
		if move.NodeID == it.NodeID && slices.ContainsFunc(data, isMissed) {
			return move
		}
	}
	return workload.Move{}
}

// CompareFirst marks the first backup of a service as suspect if the service has left its data, because a good backup would
// end that alarm. It ignores a move from before the setup, which may be months old.
func (x *Inventory) CompareFirst(s *Service, it *Item, b *volumes.Backup) {
	setup := x.Model.Policy().Created
	if move := x.moveWithoutBackup(s, it); !setup.IsZero() && move.Since.After(setup) {
		*b = *b.WithDoubts(append(s.moveDoubts(b, move.From.Name(), b.Hostname), s.aboutShares(b.Doubts)...))
		b.ComparedWith = move.From.ID
	}
}

// showsMove reports whether a move has made a backup suspect. b may be nil.
func showsMove(b *volumes.Backup) bool {
	return slices.ContainsFunc(b.AllDoubts(), func(doubt volumes.Doubt) bool { return doubt.Kind == volumes.Moved })
}

// moveDoubts returns a doubt for each local part of b. It takes two host names.
func (s *Service) moveDoubts(b *volumes.Backup, from, to string) (doubts []volumes.Doubt) {
	text := fmt.Sprintf("the service has moved from %s to %s, and Swarm does not move data", from, to)
	for _, p := range b.Parts {
		if s.shares[p.Data] == nil {
			doubts = append(doubts, volumes.Doubt{Kind: volumes.Moved, Data: p.Data, Text: text})
		}
	}
	return doubts
}

// hasReturned reports whether b is the suspect backup of a moved service that has since gone back to its data.
func (x *Inventory) hasReturned(s *Service, b *volumes.Backup, d workload.Data) bool {
	isInUseOn := func(nodeID string) bool {
		return slices.ContainsFunc(s.Homes, func(h workload.Home) bool { return h.NodeID == nodeID && slices.Contains(h.Data, d) })
	}
	if len(b.Suspect) == 0 || b.ComparedWith == b.NodeID || isInUseOn(b.NodeID) {
		return false
	}
	good := x.LastGood(b)
	p, _ := good.Usage(d)
	return isInUseOn(b.ComparedWith) || (p.UsedUntil.After(b.Finished) && (b.Run == "" || good.Run != b.Run))
}
