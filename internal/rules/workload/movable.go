package workload

import (
	"slices"
	"strings"
)

// Movable counts, by node ID, the running tasks that a drain would move from each manager to
// workers. It omits the managers whose drain could harm a service. The others may be drained
// together, so a task that only another manager could run counts as harmed.
func (m *Model) Movable() map[string]int {
	var drains []Change
	for _, n := range m.nodes {
		if n.Manager {
			drains = append(drains, SetAvailability(n.ID, Drain))
		}
	}
	impact := m.If(drains...)
	harmed := map[string]bool{} // by node name
	for _, a := range slices.Concat(impact.Stranded, impact.Separated) {
		for _, name := range a.Nodes {
			harmed[name] = true
		}
	}
	movable := map[string]int{}
	onWorkers := m.imagesOnWorkers()
	for _, s := range m.services {
		for _, t := range s.slots {
			i, ok := m.byID[t.NodeID]
			switch {
			case !ok || !m.nodes[i].Manager:
			case s.Global && len(s.data)+len(s.HostPorts) == 0: // the task stops, and other nodes have their own tasks
			case s.Global, !strings.Contains(s.Image, "@") && !onWorkers[s.Image]: // the image may be in no registry
				harmed[m.nodes[i].Name()] = true
			case t.State == "running":
				movable[t.NodeID]++
			}
		}
	}
	for id := range movable {
		if harmed[m.nodeName(id)] {
			delete(movable, id)
		}
	}
	return movable
}

// imagesOnWorkers returns the images that run on a worker.
func (m *Model) imagesOnWorkers() map[string]bool {
	images := map[string]bool{}
	for _, s := range m.services {
		for _, t := range s.slots {
			if i, ok := m.byID[t.NodeID]; ok && !m.nodes[i].Manager && t.State == "running" {
				images[s.Image] = true
			}
		}
	}
	return images
}
