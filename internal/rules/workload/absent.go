package workload

import (
	"maps"
	"slices"
)

// WithRemoved returns a model that also has n, a node that was removed from the swarm and whose host
// may return. The swarm no longer has n's platform and resources, so they are copied from the node
// whose ID is like.
func (m *Model) WithRemoved(n Node, like string) *Model {
	if i, ok := m.byID[like]; ok {
		n.Platform, n.Resources = m.nodes[i].Platform, m.nodes[i].Resources
	}
	with := *m
	with.nodes, with.byID = append(slices.Clone(m.nodes), newNode(n)), maps.Clone(m.byID)
	with.byID[n.ID] = len(m.nodes)
	return &with
}

// Unmatched returns, as stranded, the services whose constraints match a changed node now and no
// node afterwards. Unlike [Model.If], it also finds the services that wait for a node that is down.
func (m *Model) Unmatched(changes ...Change) (impact Impact) {
	after := slices.Clone(m.nodes)
	changed := map[int]bool{}
	for _, c := range changes {
		if i, ok := m.byID[c.nodeID]; ok {
			n := after[i].Node
			c.apply(&n)
			after[i], changed[i] = newNode(n), true
		}
	}
	for _, s := range m.services {
		var lost []string
		for i := range changed {
			if (s.Global || len(s.slots) > 0) && s.matches(&m.nodes[i]) {
				lost = append(lost, m.nodes[i].ID)
			}
		}
		if len(lost) > 0 && !slices.ContainsFunc(after, func(n node) bool { return n.ID != "" && s.matches(&n) }) {
			impact.Stranded = m.appendAffected(impact.Stranded, s, lost)
		}
	}
	return impact
}

// GlobalData returns the names of the global services with local data that start on a node only
// because of a change to it. [Model.If] leaves them out, as their tasks do not move. They matter
// if the node's host has run them before, and may have lost its disk.
func (m *Model) GlobalData(c Change) (names []string) {
	i, ok := m.byID[c.nodeID]
	if !ok {
		return nil
	}
	n := m.nodes[i].Node
	c.apply(&n)
	after := newNode(n)
	for _, s := range m.services {
		if s.Global && len(m.tied(s)) > 0 && !s.matches(&m.nodes[i]) && s.matches(&after) {
			names = append(names, s.Name)
		}
	}
	return names
}
