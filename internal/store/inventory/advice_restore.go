package inventory

import (
	"cmp"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// RestoreOfDoubted returns the command that replaces the mounts of an item that have these doubts, and the rest of their databases.
func (x *Inventory) RestoreOfDoubted(s *Service, it *Item, doubts []volumes.Doubt) workload.RestoreCommand {
	good := s.AsMounted(cmp.Or(it.Left, it.Good))
	wouldReplaceOtherNode := !s.isHome(it.NodeID) && len(s.Homes) > 0
	if good != nil && (wouldReplaceOtherNode || len(s.restorable(it.Home, good)) == 0) {
		return workload.RestoreCommand{Service: s.Name, From: good.Hostname, At: good.Finished, Extracts: true}
	}
	return x.RestoreOf(s, it.Home, good, x.doubtedData(s, it, good, doubts))
}

func (s *Service) isHome(nodeID string) bool {
	return slices.ContainsFunc(s.Homes, func(h workload.Home) bool { return h.NodeID == nodeID })
}

// RestoreRemedy returns a clause with the commands that end the doubts about an item.
func (x *Inventory) RestoreRemedy(s *Service, it *Item) remedy.Remedy {
	restore := x.RestoreOfDoubted(s, it, s.DoubtsAfter(it))
	heir, hasHeir := x.heirOfLeftData(s, it)
	switch {
	case restore.Extracts && s.isHome(it.NodeID): // its backup has none of its mounts, so no restore ends the doubt
		return remedy.Say("%s, copy the files that the service needs from there into %s, run %s", restore, ListData(it.InUse), backUp(s.Name).With("--accept"))
	case restore.Extracts:
		return remedy.Say("%s", restore)
	case hasHeir:
		restore.From = heir.Name()
	case !x.HasNewerData(s, cmp.Or(it.Left, it.Good), it.NodeID):
		return remedy.Say("%s", restore)
	}
	restore.At = time.Time{} // the backup does not exist yet, and later ones of that unused data are the same
	return remedy.Say("%s", backUp(s.Name)).Then(restore.Command())
}

// HasNewerData reports whether the node of b runs, is not the node with this ID, and may have been written to since b. b may be nil.
func (x *Inventory) HasNewerData(s *Service, b *volumes.Backup, nodeID string) bool {
	if b == nil || b.NodeID == nodeID || !x.isReady(b.NodeID) {
		return false
	}
	hasRunSince := x.Model.HasStoppedSince(s.Name, b.NodeID, b.Started)
	return slices.ContainsFunc(b.Parts, func(p volumes.Part) bool { return !p.Shared && s.Writes(p.Data) && (!p.Idle || hasRunSince) })
}

// doubtedData leaves out what belongs to other services, unless that data itself looks lost.
func (x *Inventory) doubtedData(s *Service, it *Item, good *volumes.Backup, doubts []volumes.Doubt) (all []workload.Data) {
	partOf := func(d workload.Data) volumes.Part {
		p, _ := good.Part(d)
		p.Shared = s.shares[d] != nil
		return p
	}
	restorable := s.restorable(it.Home, good)
	for _, d := range restorable {
		isDoubted := slices.ContainsFunc(doubts, func(doubt volumes.Doubt) bool {
			if x.Model.BelongsToOthers(s.Service, it.NodeID, d) || x.Model.BelongsToOthers(s.Service, it.NodeID, doubt.Data) {
				return doubt.Data == d && doubt.Kind != volumes.Moved
			}
			if !slices.Contains(restorable, doubt.Data) { // only a restore of all local data ends such a doubt
				return partOf(d).IsOnePieceWith(partOf(doubt.Data))
			}
			return doubt.Data == d
		})
		if isDoubted {
			all = append(all, d)
		}
	}
	return all
}

// restorable returns the data of a home that a restore of b would cover. b may be nil.
func (s *Service) restorable(home workload.Home, b *volumes.Backup) []workload.Data {
	return slices.DeleteFunc(slices.Clone(home.Data), func(d workload.Data) bool {
		_, isCovered := b.Part(d)
		return !isCovered && s.SharedBackup(d) == nil
	})
}

// RestoreOf returns the command that replaces this data of a home with b, and with the copies of shares that go with b. No data
// stands for all. b may be nil.
func (x *Inventory) RestoreOf(s *Service, home workload.Home, b *volumes.Backup, data []workload.Data) workload.RestoreCommand {
	c := workload.RestoreCommand{Service: s.Name}
	if b == nil {
		return c
	}
	b = s.AsMounted(b)
	if len(data) == 0 {
		data = x.ReplacedByDefault(s, home, b)
	}
	for _, p := range b.Parts {
		if slices.ContainsFunc(data, func(d workload.Data) bool { return b.MustMatch(d, p.Data) }) {
			data = append(slices.Clone(data), p.Data)
		}
	}
	if !slices.Equal(s.Targets(data...), s.Targets(x.ReplacedByDefault(s, home, b)...)) || s.leavesShare(home, data) {
		c.Mounts = s.Targets(data...)
	}
	c.At = b.Finished
	c.Suspect = len(b.Suspect) > 0
	hasLocalData := false
	hasOneSource := true
	for _, d := range data {
		if s.shares[d] == nil {
			hasLocalData = true
		} else if source := x.SharedCopy(s, b, d).Backup; source.Name() != b.Name() && !c.Suspect {
			hasOneSource = false
			c.At = slices.MaxFunc([]time.Time{c.At, source.Finished}, time.Time.Compare)
		}
	}
	if !hasLocalData {
		return c
	}
	if hasOneSource && b.Hostname != home.Hostname {
		c.From = b.Hostname
	}
	if len(s.Homes) > 1 || (len(s.Homes) == 0 && len(s.Items) > 1) {
		c.On = home.Hostname
	}
	return c
}

func (s *Service) leavesShare(home workload.Home, data []workload.Data) bool {
	return slices.ContainsFunc(home.Data, func(d workload.Data) bool { return s.shares[d] != nil && s.Writes(d) && !slices.Contains(data, d) })
}

// ReplacedByDefault returns the data that a restore of b onto the node of a home replaces if it names no mounts. That is all,
// except for what belongs to other services, and for the shares if b is from another node. If nothing else is left, these
// exceptions do not apply.
func (x *Inventory) ReplacedByDefault(s *Service, home workload.Home, b *volumes.Backup) []workload.Data {
	all := s.restorable(home, b)
	except := func(isExempt func(workload.Data) bool) {
		if rest := slices.DeleteFunc(slices.Clone(all), isExempt); len(rest) > 0 {
			all = rest
		}
	}
	if home.NodeID != b.NodeID && !x.follows(home, b) {
		except(func(d workload.Data) bool { return x.Model.IsShared(s.Name, d) })
	}
	except(func(d workload.Data) bool { return x.Model.BelongsToOthers(s.Service, home.NodeID, d) })
	return all
}
