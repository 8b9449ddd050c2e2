package workload

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/moby/swarmkit/v2/manager/constraint"
)

// Change is something that happens to a node.
type Change struct {
	nodeID string
	apply  func(*Node)
}

// Stop is a node whose dockerd stops, or that the managers cannot reach. The swarm moves its
// tasks after some seconds, even if the node comes back soon.
func Stop(nodeID string) Change { return Change{nodeID, func(n *Node) { n.Ready = false }} }

// SetAvailability is a node that becomes Active, Paused or Drain.
func SetAvailability(nodeID, availability string) Change {
	return Change{nodeID, func(n *Node) { n.Availability = availability }}
}

// SetRole is a node that is promoted or demoted.
func SetRole(nodeID string, manager bool) Change {
	return Change{nodeID, func(n *Node) { n.Manager = manager }}
}

// SetLabels is a node that gets these labels in place of its own.
func SetLabels(nodeID string, labels map[string]string) Change {
	return Change{nodeID, func(n *Node) { n.Labels = labels }}
}

// Remove is a node that leaves the swarm permanently.
func Remove(nodeID string) Change { return Change{nodeID, func(n *Node) { *n = Node{} }} }

// Return is a host that is ready again, with its disk and its labels. An empty ID or host name
// stays as it was.
func Return(nodeID, newID, newHostname string) Change {
	return Change{nodeID, func(n *Node) {
		n.ID = cmp.Or(newID, n.ID)
		n.Hostname = cmp.Or(newHostname, n.Hostname)
		n.Ready = true
	}}
}

// Impact is what changes do to the services. A service may be in both lists.
type Impact struct {
	// Stranded tasks must leave their node, and fit on no node. They wait until one fits.
	Stranded []Affected `json:"stranded,omitempty"`
	// Separated tasks may start on a node that does not have their data.
	Separated []Affected `json:"separated,omitempty"`
}

// Affected are tasks of one service.
type Affected struct {
	Service string `json:"service"`
	Tasks   int    `json:"tasks"`
	// Nodes are the names of the nodes that run these tasks, or have their data.
	Nodes []string `json:"nodes"`
	Data  []Data   `json:"data,omitempty"`
}

// IsZero reports whether every task keeps running, or moves and loses nothing.
func (i Impact) IsZero() bool { return len(i.Stranded)+len(i.Separated) == 0 }

// String describes the impact, in clauses that start with the name of a service.
func (i Impact) String() string {
	var clauses []string
	for _, a := range i.Separated {
		clauses = append(clauses, fmt.Sprintf("service %s could start on another node, without its %s on %s", a.Service, listData(a.Data), list(a.Nodes)))
	}
	for _, a := range i.Stranded {
		clauses = append(clauses, fmt.Sprintf("service %s would have no node to run on in place of %s", a.Service, list(a.Nodes)))
	}
	return strings.Join(clauses, "; ")
}

// If returns the impact of changes that happen at once. It ignores changes to unknown nodes.
//
// The scheduler's choice among several nodes is not predicted: a task counts as separated if
// any node other than its own fits.
func (m *Model) If(changes ...Change) Impact {
	after := &cluster{nodes: slices.Clone(m.nodes), used: make([]usage, len(m.nodes))}
	changed := map[int]bool{}
	for _, c := range changes {
		if i, ok := m.byID[c.nodeID]; ok {
			n := after.nodes[i].Node
			c.apply(&n)
			after.nodes[i], changed[i] = newNode(n), true
		}
	}
	moving := make([][]*slot, len(m.services))
	for k, s := range m.services {
		for j := range s.slots {
			t := &s.slots[j]
			if i, ok := m.byID[t.NodeID]; ok && (!changed[i] || s.stays(&m.nodes[i], &after.nodes[i])) {
				after.used[i].add(s)
			} else if ok || t.NodeID == "" {
				moving[k] = append(moving[k], t)
			}
		}
	}
	var impact Impact
	// Separation comes first, because any task may be the first that the scheduler places.
	for k, s := range m.services {
		impact.Separated = m.appendAffected(impact.Separated, s, m.separated(s, moving[k], after, changed))
	}
	for k, s := range m.services {
		impact.Stranded = m.appendAffected(impact.Stranded, s, after.place(s, moving[k]))
	}
	return impact
}

// stays reports whether a task survives a change of its node. Swarmkit enforces constraints
// only on active nodes (manager/orchestrator/constraintenforcer).
func (s *service) stays(before, after *node) bool {
	if !after.Ready || after.Availability == Drain || after.ID != before.ID {
		return false
	}
	return after.Availability != Active || constraint.NodeMatches(s.constraints, after.object)
}

// separated returns the nodes that have the data of tasks which may start elsewhere. A node
// that is down counts, unless the changes stop it: it may return at any time. A task that is
// pending already counts only if the changes let it start.
func (m *Model) separated(s *service, moving []*slot, after *cluster, changed map[int]bool) (homes []string) {
	if s.Global || len(moving) == 0 || len(m.tied(s)) == 0 {
		return nil
	}
	for _, t := range moving {
		for i := range m.nodes {
			before := &m.nodes[i]
			isAssigned := t.NodeID != ""
			takes := isAssigned
			if changed[i] {
				takes = after.nodes[i].Ready && (isAssigned || !before.takesTasks() || !s.matches(before))
			}
			if takes && t.home != "" && before.ID != t.home && after.fits(s, i) {
				homes = append(homes, t.home)
				break
			}
		}
	}
	return homes
}

// appendAffected appends the affected tasks of a service, if there are any. nodeIDs has one entry for each task.
func (m *Model) appendAffected(all []Affected, s *service, nodeIDs []string) []Affected {
	if len(nodeIDs) == 0 {
		return all
	}
	ids := map[string]bool{}
	for _, id := range nodeIDs {
		ids[id] = true
	}
	return append(all, Affected{s.Name, len(nodeIDs), m.nodeNames(ids), m.tied(s)})
}
