package inventory

import (
	"cmp"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// NoteFailing sets Failing in a new backup of an item. now has the current tasks, and history returns the backups of the service.
func (s *Service) NoteFailing(it *Item, b *volumes.Backup, now *workload.Model, history func() []*volumes.Backup) {
	failures := now.FailuresOn(s.Name, it.NodeID)
	last := it.Backup
	hasNote := last != nil && last.Service == s.Name && last.Failing != nil
	switch {
	case hasNote && (failures.Exist() || !now.HasStayedUp(s.Name, it.NodeID, last.Failing.Probation, last.Started)):
		mayHaveSucceeded := s.OneShot && len(s.Homes) == 0 && !failures.Exist() // Swarm forgets the tasks at 0 replicas
		b.Failing = &volumes.Failing{
			Repeated:  failures.Repeated || (last.Failing.Repeated && !mayHaveSucceeded),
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

// nameEarlier keeps the restore from rolling back other nodes, and the data of others.
func (s *Service) nameEarlier(it *Item, b *volumes.Backup) volumes.EarlierBackup {
	earlier := volumes.EarlierBackup{Name: b.Name(), Finished: b.Finished}
	if len(s.Homes) > 1 && !it.isOnShare {
		earlier.From = b.Hostname
	}
	if own, _ := s.blamedData(it, b); len(own) < len(s.restorable(it.Home, b)) {
		earlier.Mounts = s.Targets(own...)
	}
	return earlier
}

// blamedData returns the data in b that failing tasks are reason enough to replace. writers are the healthy services for
// whose sake it leaves out other data.
func (s *Service) blamedData(it *Item, b *volumes.Backup) (own []workload.Data, writers []string) {
	x := s.inventory
	all := s.restorable(it.Home, b)
	var spared, plainShares []workload.Data
	for _, d := range all {
		if healthy := s.healthyWriters(it, d); len(healthy) > 0 {
			spared = append(spared, d)
			writers = append(writers, healthy...)
		}
		if x.Model.BelongsToOthers(s.Service, it.NodeID, d) {
			spared = append(spared, d)
		}
		if x.BelongsToShare(s, d) && b.CopyOf(d).Database == "" {
			plainShares = append(plainShares, d)
		}
	}
	slices.Sort(writers)

	own = b.Sparing(all, spared)
	if rest := b.Sparing(own, plainShares); len(rest) > 0 { // a share may have writers outside the swarm
		own = rest
	}
	return own, slices.Compact(writers)
}

// healthyWriters includes the service itself, if a replica on another node works with the same files.
func (s *Service) healthyWriters(it *Item, d workload.Data) (names []string) {
	model := s.inventory.Model
	for _, u := range model.UsersOf(model.PlaceOf(s.Name, it.NodeID, d)) {
		isThisReplica := u.Service == s.Name && (u.NodeID == it.NodeID || len(s.Homes) < 2)
		if u.Writes && !isThisReplica && !model.FailuresOn(u.Service, u.NodeID).Repeated {
			names = append(names, u.Service)
		}
	}
	return names
}

// FailingRemedy returns the advice for tasks that fail on the data in b, on a node.
func (x *Inventory) FailingRemedy(b *volumes.Backup, nodeID string) remedy.Remedy {
	list := remedy.Cmd("swarmdr volume list", b.Service)
	s := cmp.Or(x.Service(b.Service), &Service{})
	i := slices.IndexFunc(s.Items, func(it *Item) bool { return it.NodeID == nodeID })
	if i < 0 || b.Failing == nil {
		return remedy.Say("If the data is damaged, choose an older backup in %s", list)
	}
	it := s.Items[i]
	before := b.Failing.Before
	if before.Name == "" {
		return remedy.Say("No backup from before the failures is known")
	}

	own, writers := s.blamedData(it, b)
	if len(before.Mounts) > 0 {
		own = slices.DeleteFunc(own, func(d workload.Data) bool { return !slices.Contains(before.Mounts, cmp.Or(s.Targets(d)...)) })
	}
	if len(own) == 0 && len(writers) > 0 {
		return remedy.Say("A restore of its data would also discard the later writes of %s", words.List(writers))
	}
	if len(own) == 0 {
		return remedy.Say("If the data is damaged, choose a backup in %s", list)
	}
	if s.hasReturnedTo(it, own, before.Finished) {
		return remedy.Say("The backup from before the failures has been restored already").Say("If its data is damaged too, choose an older one in %s", list)
	}

	restore := workload.RestoreCommand{Service: s.Name, At: before.Finished, From: before.From}
	if len(own) < len(s.restorable(it.Home, b)) {
		restore.Mounts = s.Targets(own...)
	}
	return remedy.Say("If the data is damaged, restore the last backup before the failures: %s", restore)
}

// hasReturnedTo reports whether all this data was restored from the backup of a time, or from an older one.
func (s *Service) hasReturnedTo(it *Item, data []workload.Data, finished time.Time) bool {
	isAsOld := func(note workload.RestoredMount) bool {
		return !note.Finished.IsZero() && !note.Finished.After(finished)
	}
	for _, d := range data {
		if !slices.ContainsFunc(s.restoresSince(it.NodeID, d, finished, workload.Place.Contains), isAsOld) {
			return false
		}
	}
	return true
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
		c.Remedies.Failing = x.FailingRemedy(b, c.NodeID)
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

	noted := *b
	noted.Failing = &volumes.Failing{}
	if before := it.lastGoodBefore(failures.Since, func() []*volumes.Backup { return x.newest[s.Name] }); before != nil {
		noted.Failing.Before = s.nameEarlier(it, before)
	}
	c.Remedies.Failing = x.FailingRemedy(&noted, it.NodeID)
}
