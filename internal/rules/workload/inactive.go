package workload

import (
	"slices"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// IsInactive reports whether the node is drained or paused, so that it gets no new tasks.
func (n Node) IsInactive() bool { return n.Availability == Drain || n.Availability == Paused }

// ActivateCommand returns the command that lets a node get tasks again, in backquotes.
func ActivateCommand(hostname string) string {
	return "`docker node update --availability active " + sanitize.ShellWord(hostname) + "`"
}

// NeedingNode returns the names of the services that have data on a node, or that no other active node may run.
func (m *Model) NeedingNode(id string) (names []string) {
	for _, s := range m.services {
		wantsTasks := s.Global || s.Replicas > 0
		if !wantsTasks || s.Job || s.Finished {
			continue
		}
		hasDataThere := slices.ContainsFunc(m.homes(s), func(h Home) bool { return h.NodeID == id })
		if hasDataThere || m.mayRunOnlyOn(s.Service, id) {
			names = append(names, s.Name)
		}
	}
	return names
}

func (m *Model) mayRunOnlyOn(s Service, id string) bool {
	isAlternative := func(n node) bool { return n.ID != id && !n.IsInactive() && m.MayRun(s, n.ID) }
	return m.MayRun(s, id) && !slices.ContainsFunc(m.nodes, isAlternative)
}
