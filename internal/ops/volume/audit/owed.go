package audit

import (
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// Owed returns each mount that has a good backup with files, unless the operator has excluded it since.
func (a *Auditor) Owed() (all []*Mount) {
	for _, s := range a.Inventory.Services {
		tasks := a.Inventory.Model.DataOfTasks(s.Name)
		copies := a.currentCopies(s)
		mounts := a.ofTasks(s, tasks, copies)
		for _, c := range copies {
			n := a.heirOf(s, c)
			isCovered := slices.ContainsFunc(mounts, func(m *Mount) bool { return m.base == c || (m.NodeID == n.ID && m.Data == c.Data) })
			if !isCovered && a.isOwedWithoutTask(s, len(tasks), n) {
				mounts = append(mounts, newMount(s, n, c.Data, c))
			}
		}
		all = append(all, mounts...)
	}
	return slices.DeleteFunc(all, func(m *Mount) bool { return m.base.Files == 0 })
}

func newMount(s *inventory.Service, n workload.Node, d workload.Data, base *volumes.DataCopy) *Mount {
	m := &Mount{service: s, node: n, base: base}
	m.AuditedMount = workload.AuditedMount{Placed: workload.Placed{Service: s.Name, NodeID: n.ID}, Hostname: n.Name(), Data: d, Backup: base.Backup.Name()}
	return m
}

// currentCopies returns the last good copy of each mount on each node, the newest first. It omits those that the service has
// given up for a later one. Data on a share has one copy.
func (a *Auditor) currentCopies(s *inventory.Service) (all []*volumes.DataCopy) {
	for _, b := range a.Inventory.NewestGood(s.Name) {
		for _, p := range b.Parts {
			c := b.CopyOf(p.Data)
			shared := s.SharedBackup(p.Data)
			if p.Shared && !p.Ambiguous {
				c = shared.CopyOf(p.Data)
			}
			isWanted := s.MountOf(p.Data).Source != "" && len(s.Wanted(&inventory.Item{Home: workload.Home{Data: []workload.Data{p.Data}}})) > 0
			isListed := slices.ContainsFunc(all, func(other *volumes.DataCopy) bool { return other.Backup == c.Backup && other.Data == c.Data })
			if isWanted && c.Backup != nil && !isListed && (p.Shared || !a.Inventory.IsSuperseded(s, b, p.Data)) {
				all = append(all, &c)
			}
		}
	}
	return all
}

// ofTasks gives each mount of a task the copy of its own node. A replica that finds none there has moved, and must match a copy that
// no other replica uses.
func (a *Auditor) ofTasks(s *inventory.Service, tasks []workload.TaskData, copies []*volumes.DataCopy) (all []*Mount) {
	assign := func(fits func(n workload.Node, c *volumes.DataCopy) bool) {
		for _, t := range tasks {
			n := a.node(t.NodeID)
			for _, d := range t.Data {
				hasCopy := slices.ContainsFunc(all, func(m *Mount) bool { return m.NodeID == n.ID && m.Data == d })
				c, found := find.First(copies, func(c *volumes.DataCopy) bool {
					isTaken := slices.ContainsFunc(all, func(m *Mount) bool { return m.base == c })
					return !isTaken && isSameMount(s, d, c.Data) && fits(n, c)
				})
				if found && !hasCopy {
					all = append(all, newMount(s, n, d, c))
				}
			}
		}
	}
	assign(func(n workload.Node, c *volumes.DataCopy) bool { // a host that takes a further place keeps its own data of a global service
		return s.Global && c.Backup.WasUsed() && c.Backup.Hostname == n.Name() && a.heirOf(s, c).ID == n.ID
	})
	assign(func(n workload.Node, c *volumes.DataCopy) bool { return a.heirOf(s, c).ID == n.ID })
	assign(func(_ workload.Node, c *volumes.DataCopy) bool { return c.Shared || (!s.Global && c.Backup.WasUsed()) })
	return all
}

// isSameMount allows for a template that gives a mount another name on each node.
func isSameMount(s *inventory.Service, d, recorded workload.Data) bool {
	template := s.MountOf(d).Source
	followsNode := strings.Contains(template, ".Node.") || (s.Global && strings.Contains(template, ".Task.Slot"))
	return d == recorded || (followsNode && s.MountOf(recorded).Source == template)
}

// isOwedWithoutTask reports whether a copy that no task uses must be on a node.
func (a *Auditor) isOwedWithoutTask(s *inventory.Service, tasks int, n workload.Node) bool {
	isMember := a.node(n.ID).ID != ""
	switch {
	case s.Global: // its data belongs to the node, and leaves the swarm with it
		return isMember && (tasks == 0 || a.Inventory.Model.MayRun(s.Service, n.ID))
	case tasks > 0 && tasks >= s.Replicas: // that replica was scaled away
		return false
	}
	return isMember || slices.Contains(a.Before, n.ID)
}

// heirOf returns the node that should have the files of a copy: the one onto which the operator has restored it, or else the
// node that has made it, or its successor.
func (a *Auditor) heirOf(s *inventory.Service, c *volumes.DataCopy) workload.Node {
	for _, note := range slices.Backward(a.choices(s.Name, c)) {
		if n := a.node(note.NodeID); n.ID != "" && volumes.NodeOf(note.Chosen) == c.Backup.NodeID {
			return n
		}
	}
	old := workload.Node{ID: c.Backup.NodeID, Hostname: c.Backup.Hostname}
	n := a.Inventory.Model.InPlaceOf(old)
	if ready, found := find.First(a.Inventory.Model.Nodes(), func(n workload.Node) bool { return n.Ready }); found && c.Shared && !n.Ready {
		return ready
	}
	return n
}

// choices returns the operator's restores of the data of a copy, since that copy was made.
func (a *Auditor) choices(service string, c *volumes.DataCopy) []workload.RestoredMount {
	return slices.DeleteFunc(slices.Clone(a.Inventory.Model.Policy().Runs.RestoredMounts), func(note workload.RestoredMount) bool {
		return note.Chosen == "" || note.Service != service || note.Data != c.Data || !note.At.After(c.Backup.Started)
	})
}

// node returns the zero value for a node that is not in the swarm.
func (a *Auditor) node(id string) workload.Node {
	n, _ := find.First(a.Inventory.Model.Nodes(), func(n workload.Node) bool { return n.ID == id })
	return n
}
