// Package successor decides which node has taken the place of another, and on what evidence. A host gets a new node ID when it
// joins again, and a recovery may give the place of a node to a host with another name.
package successor

import "strings"

// Node is a node of the swarm, or one that has left it. Of an old node, only ID may be known.
type Node struct {
	ID, Hostname string
	// Address is the IP address from which the node has last connected.
	Address string
	Ready   bool
	Labels  map[string]string
}

// Evidence is a set of reasons to take a node for the successor of another. A caller passes the reasons of which it needs one.
type Evidence uint8

// The reasons, from the weakest to the strongest.
const (
	// SameName is weak, because some machines share a host name.
	SameName Evidence = 1 << iota
	// LabeledName means that the node has replaced another node with the old host name.
	LabeledName
	// SameHost means that the node is ready, and has both the host name and the address.
	SameHost
	// Labeled means that a recovery has given it the place of that very node.
	Labeled

	// Replaced is the work of a recovery, and Any is enough to inherit backups.
	Replaced = LabeledName | Labeled
	Any      = SameName | SameHost | Replaced
)

const labelPrefix = "swarmdr.replaces."

// Label returns the label of a node that has replaced the node with this ID, if that had data or another host name. Its value is
// the old name.
func Label(nodeID string) string { return labelPrefix + nodeID }

// AwaitedLabel is on a node whose own host a recovery expects back, so that no successor has its ID. Its value is a time in that recovery.
const AwaitedLabel = "swarmdr.awaited"

// Succeeds reports whether n has some of the needed evidence.
func (n Node) Succeeds(old Node, needed Evidence) bool { return n.evidenceFor(old)&needed != 0 }

func (n Node) evidenceFor(old Node) (e Evidence) {
	if n.Hostname == old.Hostname {
		e |= SameName
	}
	hasAddress := old.Address != "" && old.Address != "0.0.0.0"
	if e == SameName && hasAddress && n.Address == old.Address && n.Ready && n.ID != old.ID {
		e |= SameHost
	}
	for key, name := range n.Labels {
		if key == Label(old.ID) {
			e |= Labeled
		}
		if name == old.Hostname && strings.HasPrefix(key, labelPrefix) {
			e |= LabeledName
		}
	}
	return e
}

// Find returns the other node with the strongest of the needed evidence, and that evidence. It prefers a ready node. The evidence
// is zero if there is none.
func Find(old Node, nodes []Node, needed Evidence) (found Node, strongest Evidence) {
	for _, n := range nodes {
		e := n.evidenceFor(old) & needed
		if e != 0 && n.ID != old.ID && (strongest == 0 || n.isBetter(e, found, strongest)) {
			found = n
			strongest = e
		}
	}
	return found, strongest
}

func (n Node) isBetter(e Evidence, other Node, otherEvidence Evidence) bool {
	if n.Ready != other.Ready {
		return n.Ready
	}
	return e > otherEvidence
}
