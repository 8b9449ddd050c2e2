package workload

import (
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/successor"
)

func (n Node) entry() successor.Node {
	return successor.Node{ID: n.ID, Hostname: n.Hostname, Address: n.Addr, Ready: n.Ready, Labels: n.Labels}
}

// Succeeds reports whether there is some of the needed evidence that n has taken the place of the node with this ID and name.
func (n Node) Succeeds(nodeID, hostname string, needed successor.Evidence) bool {
	return n.entry().Succeeds(successor.Node{ID: nodeID, Hostname: hostname}, needed)
}

// InPlaceOf returns the node that stands for an old one now. That is the node itself if it runs, or if it has no ready successor.
func (m *Model) InPlaceOf(old Node) Node {
	if i, exists := m.byID[old.ID]; exists {
		old = m.nodes[i].Node
	}
	if n, evidence := successor.Find(old.entry(), m.entries, successor.Any); evidence != 0 && !old.Ready && (n.Ready || !m.hasNode(old.ID)) {
		return m.nodes[m.byID[n.ID]].Node
	}
	return old
}

// HasRejoined reports whether a node is down, and its host is in the swarm as another node.
func (m *Model) HasRejoined(nodeID string) bool { return m.rejoinedAs(nodeID) != "" }

func (m *Model) rejoinedAs(nodeID string) string {
	i, exists := m.byID[nodeID]
	if !exists || m.nodes[i].Ready {
		return ""
	}
	n, _ := successor.Find(m.nodes[i].entry(), m.entries, successor.SameHost)
	return n.ID
}

// runsOnRejoined reports whether a service has a task on the node under which the host of an old one has joined again.
func (m *Model) runsOnRejoined(s *service, old *node) bool {
	id := m.rejoinedAs(old.ID)
	return id != "" && slices.ContainsFunc(s.slots, func(t slot) bool { return t.NodeID == id })
}

func (m *Model) hasNode(id string) bool {
	_, exists := m.byID[id]
	return exists
}

// successor returns the ID of the node that a recovery has put in the place of a removed one, or else id.
func (m *Model) successor(id string) string {
	if m.hasNode(id) {
		return id
	}
	if n, evidence := successor.Find(successor.Node{ID: id}, m.entries, successor.Labeled); evidence != 0 {
		return n.ID
	}
	return id
}
