package workload

import (
	"slices"
	"strings"
)

// StillRuns reports whether a service has a task that runs, or that Swarm is about to start.
func (w Swarm) StillRuns(s Service) bool {
	return slices.ContainsFunc(w.Tasks, func(t Task) bool { return t.ServiceID == s.ID && t.wanted() })
}

// HasDataBySlot reports whether each task of a service has data of its own, which only the number of its slot names.
func (m *Model) HasDataBySlot(service string) bool {
	all, _ := m.DataOn(service, "")
	return slices.ContainsFunc(all, func(d Data) bool { return strings.Contains(d.Source, AnySlot) })
}

// DataSince returns the homes that a service has gained since an earlier state, with only the data that it had not there then.
func (m *Model) DataSince(earlier *Model, service string) (homes []Home) {
	then := earlier.DataOfTasks(service)
	for _, task := range m.DataOfTasks(service) {
		data := slices.DeleteFunc(task.Data, func(d Data) bool {
			return m.IsShared(service, d) || slices.ContainsFunc(then, func(old TaskData) bool { return old.NodeID == task.NodeID && slices.Contains(old.Data, d) })
		})
		home := Home{NodeID: task.NodeID, Hostname: m.nameOf(task.NodeID), Data: data}
		if len(data) > 0 && !slices.ContainsFunc(homes, func(h Home) bool { return h.NodeID == home.NodeID && slices.Equal(h.Data, data) }) {
			homes = append(homes, home)
		}
	}
	return homes
}

// AuditTasks returns the mounts in which the tasks of a service differ from those of an earlier state: data that no task uses any more,
// and the data of a global service on a node that it has gained.
func (m *Model) AuditTasks(earlier *Model, s Service) (open []AuditedMount) {
	add := func(nodeID string, d Data, reason string) {
		open = append(open, AuditedMount{Placed: Placed{s.Name, nodeID}, Hostname: m.nameOf(nodeID), Data: d, State: MountOpen, Reason: reason})
	}
	then, now := earlier.DataOfTasks(s.Name), m.DataOfTasks(s.Name)
	for _, old := range then {
		for _, d := range old.Data {
			if m.HasDataBySlot(s.Name) && !slices.ContainsFunc(now, func(task TaskData) bool { return slices.Contains(task.Data, d) }) {
				add(old.NodeID, d, "is used by no task, because Swarm has chosen other slots")
			}
		}
	}
	for _, n := range m.Nodes() {
		hadTask := slices.ContainsFunc(then, func(old TaskData) bool { return m.nameOf(old.NodeID) == n.Name() })
		isUnused := n.IsInactive() && !slices.ContainsFunc(now, func(task TaskData) bool { return task.NodeID == n.ID })
		if !s.Global || hadTask || isUnused || !m.MayRun(s, n.ID) {
			continue
		}
		for _, d := range m.TiedData(s.Name) {
			add(n.ID, d, "was left as it is, because the service had no task there at that time")
		}
	}
	return open
}

func (m *Model) nameOf(nodeID string) string {
	if i, exists := m.byID[nodeID]; exists {
		return m.nodes[i].Name()
	}
	return nodeID
}
