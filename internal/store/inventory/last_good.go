package inventory

import (
	"cmp"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// LastGoodCopies returns the backups that must stay, because they have the last good copy of shared data in their
// store. The values name the services that want this data. Such a copy may be in an old backup of any service, since the
// copying passes from one to another.
func (x *Inventory) LastGoodCopies(all []*volumes.Backup) map[*volumes.Backup][]string {
	needed := map[*volumes.Backup][]string{}
	for at, copies := range newestGoodCopies(all) {
		for _, s := range x.Services {
			if !x.wantsShared(s, at.data) {
				continue
			}
			usable := x.usableBackups(s, at.data, copies)
			if good := s.SharedBackup(at.data); len(usable) == 0 && good != nil { // it may no longer use the newer copies of that node
				usable = slices.DeleteFunc(slices.Clone(all), func(b *volumes.Backup) bool { return b.Name() != good.Name() || b.Store.URL() != at.store })
			}
			for _, b := range usable {
				needed[b] = append(needed[b], s.Name)
				if !b.Damaged {
					break
				}
			}
		}
	}
	return needed
}

func (x *Inventory) wantsShared(s *Service, d workload.Data) bool {
	return x.BelongsToShare(s, d) && len(s.Wanted(&Item{Home: workload.Home{Data: []workload.Data{d}}})) > 0
}

type storedData struct {
	store string
	data  workload.Data
}

// newestGoodCopies has the newest first. Of each service on each node, it ends with the first undamaged one.
func newestGoodCopies(all []*volumes.Backup) map[storedData][]*volumes.Backup {
	copies := map[storedData][]*volumes.Backup{}
	for _, b := range volumes.NewestFirst(all) {
		replaces := func(newer *volumes.Backup) bool {
			return newer.Service == b.Service && newer.NodeID == b.NodeID && !newer.Damaged
		}
		for _, p := range b.Parts {
			at := storedData{b.Store.URL(), p.Data}
			if p.Shared && b.HasGood(p.Data) && !slices.ContainsFunc(copies[at], replaces) {
				copies[at] = append(copies[at], b)
			}
		}
	}
	return copies
}

// NamedAfterMoves returns the names of the backups that the advice for moved services restores. The old node keeps making good
// backups, and the next one must not expire what a printed command names.
func (x *Inventory) NamedAfterMoves() map[string]bool {
	names := map[string]bool{}
	for _, s := range x.Services {
		for _, it := range s.Items {
			if x.MovedFrom(s, it) != "" {
				names[cmp.Or(it.Left, it.Good).Name()] = true
			}
		}
	}
	return names
}
