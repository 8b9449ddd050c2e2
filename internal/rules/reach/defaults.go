package reach

// Default is what Enter does when the dialogue asks for the host of a node.
type Default int

// The defaults. Only GiveUp can lose data.
const (
	// NotAsked is for a node that needs no other host.
	NotAsked Default = iota
	// Keep leaves the node as it is.
	Keep
	// OwnHost lets the node rejoin on its own host, with its data.
	OwnHost
	// NoDefault means that the operator must type an answer.
	NoDefault
	// GiveUp removes the node.
	GiveUp
)

// DefaultFor returns the default for another node.
func (d Diagnosis) DefaultFor(n Node) Default {
	isNewHost := d.Self.ID == ""
	switch {
	case n.State() == Replaced && !isNewHost:
		return NotAsked
	case n.State() == DiskFailed && n.Role == Voter && d.Quorum != Here: // it cannot rejoin, but a repair may still save its data
		return NoDefault
	case n.State() == DiskFailed:
		return Keep
	case n.changesRole() && n.Link == LinkDown: // without an agent, only a login shows whether it runs
		return OwnHost
	case n.NewAddr != "":
		return OwnHost
	case d.Quorum == Here && (n.State() == Silent || n.IsAbsent()): // nothing forces a decision while the swarm works
		return Keep
	case d.Quorum == Here:
		return NotAsked
	case d.Self.HasMoved:
		return defaultAfterMove(n)
	case n.Role != Voter && n.Runs() && !isNewHost: // it finds this manager by itself
		return NotAsked
	case n.Role != Voter:
		return Keep
	case n.State() == Connected && !isNewHost: // it follows this manager by itself
		return NotAsked
	case n.Runs():
		return OwnHost
	}
	return GiveUp
}

// defaultAfterMove applies if this manager has a new address. No node finds it there, and the others may have moved too.
func defaultAfterMove(n Node) Default {
	switch {
	case n.Runs():
		return OwnHost
	case n.Role == Voter:
		return NoDefault
	}
	return Keep
}
