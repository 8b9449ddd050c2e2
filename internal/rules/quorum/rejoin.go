package quorum

import "github.com/swarmdr/swarmdr/internal/rules/successor"

// NodeEntry is a line of the swarm's list of nodes.
type NodeEntry struct {
	ID, Hostname string
	// Host is the IP address from which the node has last connected.
	Host  string
	Ready bool
}

// Succeeds reports whether the host of an old node has joined again as n.
func (n NodeEntry) Succeeds(old NodeEntry) bool {
	return n.node().Succeeds(old.node(), successor.SameHost)
}

func (n NodeEntry) node() successor.Node {
	return successor.Node{ID: n.ID, Hostname: n.Hostname, Address: n.Host, Ready: n.Ready}
}
