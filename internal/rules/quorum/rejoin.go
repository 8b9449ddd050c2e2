package quorum

// NodeEntry is a line of the swarm's list of nodes.
type NodeEntry struct {
	ID, Hostname string
	// Host is the IP address from which the node has last connected.
	Host  string
	Ready bool
}

// Succeeds reports whether the host of an old node has joined again as n. Host name and address must both match,
// because some machines share a host name.
func (n NodeEntry) Succeeds(old NodeEntry) bool {
	hasAddress := old.Host != "" && old.Host != "0.0.0.0"
	isSameHost := hasAddress && n.Host == old.Host && n.Hostname == old.Hostname
	return isSameHost && n.Ready && n.ID != old.ID
}
