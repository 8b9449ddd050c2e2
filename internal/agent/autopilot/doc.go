// Package autopilot carries out the decisions of package membership. Every agent runs both
// of its sides, because the role of a node may change at any time.
//
// A [Pilot] (leader_*.go) observes on every manager, so that a new leader knows how long the
// old one has been unreachable. Only the leader acts. For each step it holds the lease,
// observes and decides again, and records the step in the journal. Lease and journal are
// written by compare-and-set through raft, so a deposed leader changes nothing.
//
// A [Spare] (spare_*.go) answers the pilots. It reports whether its host is eligible, restarts
// dockerd, and rejoins a replaced manager as a worker. It never calls the agent of a manager,
// and it changes nothing unless the mode on its own host is act.
package autopilot
