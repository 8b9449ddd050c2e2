package inventory

import (
	"cmp"
	"path"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// NoteFailing sets Failing in a new backup of an item. now has the current tasks, and history returns the backups of the service.
func (s *Service) NoteFailing(it *Item, b *volumes.Backup, now *workload.Model, history func() []*volumes.Backup) {
	failures := now.FailuresOn(s.Name, it.NodeID)
	last := it.Backup
	hasNote := last != nil && last.Service == s.Name && last.Failing != nil
	switch {
	case hasNote && (failures.Exist() || !now.HasStayedUp(s.Name, it.NodeID, last.Failing.Probation, last.Started)):
		b.Failing = &volumes.Failing{
			Repeated:  failures.Repeated || last.Failing.Repeated,
			Probation: max(failures.Probation, last.Failing.Probation),
			Before:    last.Failing.Before,
		}
	case failures.Exist():
		b.Failing = &volumes.Failing{Repeated: failures.Repeated, Probation: failures.Probation}
		if before := it.lastGoodBefore(failures.Since, history); before != nil {
			b.Failing.Before = s.nameEarlier(it, before)
		}
	}
}

func (it *Item) lastGoodBefore(failure time.Time, history func() []*volumes.Backup) *volumes.Backup {
	fits := func(b *volumes.Backup) bool {
		return b.Finished.Before(failure) && b.Failing == nil && len(b.Suspect) == 0
	}
	good := cmp.Or(it.Left, it.Good)
	if good == nil || fits(good) {
		return good
	}
	for _, b := range volumes.NewestFirst(history()) {
		if fits(b) && (b.NodeID == good.NodeID || it.isOnShare) {
			return b
		}
	}
	return nil
}

// nameEarlier keeps the restore from rolling back other nodes, and shares without a database.
func (s *Service) nameEarlier(it *Item, b *volumes.Backup) volumes.EarlierBackup {
	earlier := volumes.EarlierBackup{Name: b.Name(), Finished: b.Finished}
	if len(s.Homes) > 1 && !it.isOnShare {
		earlier.From = b.Hostname
	}
	isSpared := func(d workload.Data) bool {
		p, _ := b.Part(d)
		return s.inventory.BelongsToShare(s, d) && p.Database == ""
	}
	if !slices.ContainsFunc(it.Data, isSpared) {
		return earlier
	}
	for _, d := range it.Data {
		if b.Covers(d) && !isSpared(d) && s.Writes(d) {
			earlier.Mounts = append(earlier.Mounts, path.Clean(s.MountOf(d).Target))
		}
	}
	return earlier
}

// IsStillFailing reports whether a backup was made after a task had failed, and its service keeps failing on a node.
func (x *Inventory) IsStillFailing(b *volumes.Backup, nodeID string) bool {
	return b.Failing != nil && x.Model.FailuresOn(b.Service, nodeID).Repeated
}

// addFailing replaces the caution of the backup with a remedy that ends when the service runs.
func (x *Inventory) addFailing(c *Coverage, b *volumes.Backup) {
	if b.WasFailing() {
		c.Warnings = slices.DeleteFunc(c.Warnings, func(text string) bool { return text == b.FailingCaution() })
	}
	if b.Service == c.Service && x.IsStillFailing(b, c.NodeID) {
		c.FailingRemedy = b.FailingRemedy()
	}
}

// addNewFailures is for a service whose tasks have begun to fail since its newest backup.
func (x *Inventory) addNewFailures(c *Coverage, s *Service, it *Item) {
	b := it.Backup
	failures := x.Model.FailuresOn(s.Name, it.NodeID)
	if !failures.Repeated || !c.Requested || b.Service != s.Name || b.Failing != nil {
		return
	}
	c.FailsSinceBackup = true

	if others := x.otherWriters(s, it); len(others) > 0 { // their data may be good
		c.FailingRemedy = "A restore of its data would also discard the later writes of " + words.List(others)
		return
	}
	noted := *b
	noted.Failing = &volumes.Failing{}
	if before := it.lastGoodBefore(failures.Since, func() []*volumes.Backup { return x.newest[s.Name] }); before != nil {
		noted.Failing.Before = s.nameEarlier(it, before)
	}
	c.FailingRemedy = noted.FailingRemedy()
}

// otherWriters returns the other services that write the data of an item.
func (x *Inventory) otherWriters(s *Service, it *Item) (names []string) {
	for _, d := range it.Data {
		for _, u := range x.Model.UsersOf(x.Model.PlaceOf(s.Name, it.NodeID, d)) {
			if u.Service != s.Name && u.Writes && s.Writes(d) && !slices.Contains(names, u.Service) {
				names = append(names, u.Service)
			}
		}
	}
	return names
}
