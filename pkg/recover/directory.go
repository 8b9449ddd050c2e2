package recover

// directory stops this host's dockerd, replaces its swarm directory, and starts it. In the journal, it writes Prepared,
// Aside, Placed and down.
type directory struct {
	*runState
	view *swarmView
}
