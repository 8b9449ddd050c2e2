package inventory

import (
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// A mount is open if the audit of a recovery could not verify it. No label and no scheduled backup ends that.

// openMounts returns the notes about an item that no restore has followed, and that the operator has not accepted.
func (x *Inventory) openMounts(s *Service, it *Item) []workload.OpenMount {
	return slices.DeleteFunc(slices.Clone(x.Model.Policy().Runs.OpenMounts), func(note workload.OpenMount) bool {
		isHere := note.NodeID == it.NodeID || s.shares[note.Data] != nil
		if note.Service != s.Name || note.Accepted || !isHere || !slices.Contains(s.Wanted(it), note.Data) {
			return true
		}
		return len(s.restoresSince(it.NodeID, note.Data, note.At, workload.Place.Contains)) > 0
	})
}

func describeOpen(note workload.OpenMount) string {
	return fmt.Sprintf("a recovery could not verify %s, which %s", note.Data, note.Reason)
}

// DoubtOpen makes a new backup suspect if it has an open mount.
func (x *Inventory) DoubtOpen(s *Service, it *Item, b *volumes.Backup) {
	for _, note := range x.openMounts(s, it) {
		if b.Covers(note.Data) && !isAnyAbout(b.Doubts, note.Data) {
			b.AddDoubts(volumes.NodeOf(note.Backup), volumes.Doubt{Kind: volumes.Open, Data: note.Data, Text: describeOpen(note)})
		}
	}
}

// NamedByOpenMounts returns the names of the backups that the open mounts were compared with.
func (x *Inventory) NamedByOpenMounts() map[string]bool {
	names := map[string]bool{}
	for _, s := range x.Services {
		for _, it := range s.Items {
			for _, note := range x.openMounts(s, it) {
				names[note.Backup] = true
			}
		}
	}
	return names
}

// addOpen reports the open mounts of an item that no backup has doubted yet.
func (x *Inventory) addOpen(c *Coverage, s *Service, it *Item) {
	notes := x.openMounts(s, it)
	if _, isHeld := s.Hold(); isHeld || len(notes) == 0 { // a hold has its own finding
		return
	}
	var data []workload.Data
	for _, note := range notes {
		data = append(data, note.Data)
	}
	c.Open = describeOpen(notes[0])
	c.Remedies.Restore = remedy.Say("%s", x.RestoreOf(s, it.Home, it.Good, data))
}

// OpenRemedy returns the commands that restore data on a node from b, or accept it. The node may have left the swarm.
func (x *Inventory) OpenRemedy(s *Service, n workload.Node, b *volumes.Backup, data []workload.Data) remedy.Remedy {
	home := workload.Home{NodeID: n.ID, Hostname: n.Name(), Data: data}
	if i := slices.IndexFunc(s.Items, func(it *Item) bool { return it.NodeID == n.ID }); i >= 0 {
		home.Data = s.Items[i].Data
	}
	if b.Service != s.Name {
		b = s.viewOf(b)
	}
	restore := x.RestoreOf(s, home, b, data)
	restore.On = n.Name()
	opening := fmt.Sprintf("To restore the backup, and keep the present files on %s under another name", n.Name())
	if !hasNode(x.nodes, n.ID) {
		restore.From = b.Hostname
		restore.On = "NODE"
		opening = "To restore the backup on another node"
	}
	steps := remedy.Say("%s", restore)
	if x.HasNewerData(s, b, n.ID) {
		restore.At = time.Time{} // that backup does not exist yet
		steps = remedy.Say("%s", backUp(s.Name)).Then(restore.Command())
	}
	return remedy.Say("%s, run %s", opening, steps).Say("Only if the present data is right, run %s", backUp(s.Name).With("--accept"))
}
