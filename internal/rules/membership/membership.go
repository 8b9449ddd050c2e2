// Package membership decides how a swarm gets back to the managers that it should have.
//
// It is pure: [Decide] turns a [View], a [Policy] and the time into one next step, or the
// reason to wait. There is no plan of several steps. Each step follows from the swarm and
// the [Journal] in it, so any leader can continue after any other.
//
// No step separates a task from its data. A step leaves a task without a node only if the
// quorum's margin or a node's own labels call for it, and then its text says so.
//
// A dead voter is demoted before a spare is promoted. Otherwise three of four votes would be needed,
// and a spare that fails to start would break the quorum. A voter also counts as dead if it is down and
// another manager answers at its address, although Docker lists it as reachable. A nameless node that a
// failed join has left is ignored after a minute.
//
// A manager is healthy if its port and its agent answer, the leader lists it as reachable, and it has
// links in both directions to the other managers. Followers that were absent recently are retired first.
// The next criteria are the fewest remaining zones on which the quorum depends, the fullest zone, a
// drained node, and the spare label. stability.go has the details.
//
// Package autopilot observes the swarm and takes the steps.
package membership

import (
	"cmp"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// Policy is the desired state of the swarm.
type Policy struct {
	Act          bool          `json:"act"` // false: only advise
	Managers     int           `json:"managers"`
	ReplaceAfter time.Duration `json:"replace_after_ns"`
	// Cooldown is the minimum time between two replacements.
	Cooldown  time.Duration `json:"cooldown_ns"`
	Spares    string        `json:"spares"` // node label, KEY=VALUE
	ZoneLabel string        `json:"zone_label"`
	// PatchedEngine overrules quorum.JoinFault.
	PatchedEngine bool `json:"patched_engine,omitempty"`
}

// View is what one manager sees. Its durations are measured by that manager's clock.
type View struct {
	// Err is why the swarm did not answer. Then the rest is empty.
	Err     error
	Self    string // node ID
	Nodes   []Node
	Journal Journal
	// Returned has the hosts of Journal.Replaced that answer, by their old node ID.
	Returned map[string]Returned
	// Lease describes another holder of the lease, if there is one.
	Lease      string
	RotatingCA bool
	Autolock   bool
	LogBytes   int64
	// SnapshotBytes is the size for quorum.JoinFault.
	SnapshotBytes int64
	// Steady is how long the voters have been the same, Promoting how long the node of
	// Journal.Promotion has had the role manager.
	Steady, Promoting time.Duration
	// Pending is how long the decisions have not been idle, and Blocked how long they have had no
	// end time either. Both start again when a step is done, and after a pause.
	Pending, Blocked time.Duration
	// OutsideGossip names the ready nodes that are not gossip peers of the observer. It is read only
	// while Journal.HasRecentStep.
	OutsideGossip []string
	// Workloads returns the model of the services. That is expensive in a large swarm, so a decision
	// calls it at most once, and only if it considers a step.
	Workloads func() (*workload.Model, error)
}

// Host is what is kept of a node after its object is removed.
type Host struct {
	ID           string            `json:"node_id"`
	Hostname     string            `json:"hostname"`
	IP           string            `json:"ip"`
	Availability string            `json:"availability,omitempty"`
	Labels       map[string]string `json:"labels,omitempty"`
}

// Name returns the host name, or else the node ID.
func (h Host) Name() string { return cmp.Or(h.Hostname, h.ID) }

func (h Host) drained() bool { return h.Availability == "drain" }

// Node is a node as the leader lists it, and what the observer found out about it.
type Node struct {
	Host
	Addr   string // of its raft member, HOST:PORT
	Engine string // version
	// Manager is the desired role. Voter means that the node is a raft member.
	Manager, Voter, Leader, Reachable bool
	// After an election a node is neither Ready nor Down for a while.
	Ready, Down bool
	// UnreachableFor is how long a voter's port has been unreachable, 0 if it answers. Drained is how
	// long the voter has been drained.
	UnreachableFor, Drained time.Duration
	// Healthy is how long View.IsHealthy has been true without a gap in the evidence. LastAbsent is
	// how long ago the node was last absent, 0 if the observer has never seen that.
	Healthy, LastAbsent time.Duration
	// Joining is how long the node has had the role manager without a vote. NoAgent is how
	// long the agent of a manager has not answered.
	Joining, NoAgent time.Duration
	// Displaced means that another node answers at Addr, and that this one is down. The leader
	// lists such a voter as reachable (swarmkit#891), but Reachable is false.
	Displaced bool
	// Agent is nil if its agent did not answer, and AgentError explains why.
	Agent      *Report
	AgentError string
	HasKey     bool // its agent is verified to have the unlock key
}

func (n Node) alive() bool { return n.Voter && n.Reachable && n.UnreachableFor == 0 }

// Returned is a replaced host that answers.
type Returned struct {
	Agent *Report // nil if only its manager answers
	// Refuses means that its agent does not accept this manager.
	Refuses bool
}

func (v View) filter(keep func(Node) bool) []Node {
	return slices.DeleteFunc(slices.Clone(v.Nodes), func(n Node) bool { return !keep(n) })
}

func (v View) find(match func(Node) bool) (Node, bool) {
	if i := slices.IndexFunc(v.Nodes, match); i >= 0 {
		return v.Nodes[i], true
	}
	return Node{}, false
}

// Node returns the node with that ID.
func (v View) Node(id string) (Node, bool) { return v.find(func(n Node) bool { return n.ID == id }) }

// Voters returns the raft members.
func (v View) Voters() []Node { return v.filter(func(n Node) bool { return n.Voter }) }

// Leads reports whether the observer's manager is listed as the leader.
func (v View) Leads() bool {
	self, _ := v.Node(v.Self)
	return self.Leader
}
