// Package quorum decides whether a swarm has a quorum, how many more managers you can lose,
// whether one may stop, and what else is wrong.
//
// It is pure: no I/O, clock or logs. Callers collect a [View] and pass it to [Judge].
package quorum

import (
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// Reach is a manager's reachability according to one source.
type Reach int

// The values, in the order in which Combine ranks them.
const (
	Unknown Reach = iota
	Reachable
	Unreachable
)

// String returns Docker's word, in lower case.
func (r Reach) String() string {
	switch r {
	case Reachable:
		return "reachable"
	case Unreachable:
		return "unreachable"
	default:
		return "unknown"
	}
}

// ParseReach is the reverse of Reach.String; any other word is Unknown.
func ParseReach(word string) Reach {
	for _, r := range []Reach{Reachable, Unreachable} {
		if word == r.String() {
			return r
		}
	}
	return Unknown
}

// Combine returns the worse of the leader's view and a probe, ignoring Unknown. The leader detects a
// dead host late, and an open port does not imply a working member.
func Combine(a, b Reach) Reach {
	return max(a, b)
}

// Voter is a raft member. Zero values mean unknown, except in ID and Reach.
type Voter struct {
	ID       string // node ID
	Hostname string
	Addr     string // host:port of its raft member
	Reach    Reach
	Leader   bool

	Labels       map[string]string
	Zone         string
	Availability string // active, pause, drain
	Engine       string // version
	// State is ready, down, unknown or disconnected. A reachable voter that is down cannot reach
	// the leader's port.
	State string
	// Changed is the last update of its node object.
	Changed time.Time
	Tasks   int
	// UnexpectedNode is the node that answers at its address instead.
	UnexpectedNode string
	// CallsFrom is the IP address from which its agent asks the observer's, although it is unreachable.
	CallsFrom string
	// Successor is the ID under which its host has joined again.
	Successor string
	// NotBefore and NotAfter are the validity of the certificate on its port.
	NotBefore, NotAfter time.Time
	// Facts come from its agent. If they are nil, AgentError may have the reason. The observer can have both.
	Facts      *Facts
	AgentError string
	// AgentRemedy says what to do about AgentError, if that is known.
	AgentRemedy remedy.Remedy
	// PeerFacts replace Facts for an observer that is not an agent and has no local agent to query.
	// Only the links and the autopilot's findings count.
	PeerFacts *Facts
	// NotSetUp means that no agent listens there, and that there is no sign of an earlier one.
	NotSetUp bool
}

// View is the swarm as observed at one point in time.
type View struct {
	// Voters are the raft members, each once. Node objects are not voters: a
	// removed manager may leave one behind.
	Voters []Voter
	// StaleNodes are nodes of role manager that are not raft members.
	StaleNodes []StaleNode
	// LeaderKnown is true if the source shows the leader: the API does, probes do not. If
	// no voter is then marked, there is no leader.
	LeaderKnown bool
	// APIFailure explains why the API names no leader. It is empty after a timeout.
	APIFailure string
	Work       *Work
	// Down names the nodes that are down. They block the CA's rotation, if it is Rotating.
	Down     []string
	Rotating bool
	// Failing are the observer's own schedules.
	Failing []Failing
	// Autopilot has the findings of the observer's autopilot. It is nil if the observer runs none.
	Autopilot []Finding

	// SingleManager means that the observer is intended to be the only manager.
	SingleManager bool
	// JoinFault is the result of the function JoinFault.
	JoinFault string

	// At is the time of the view. If it is zero, nothing counts as expired.
	At time.Time
	// Workers counts the nodes that are ready to take the tasks of managers.
	Workers int
	// Movable counts, by node ID, the tasks that a drain would move to workers. It omits the
	// managers whose drain could harm a service, and is nil if that is not known.
	Movable map[string]int
	Rates   Rates
	// Backup and Drill are the newest that are known to be good.
	Backup, Drill Age
	// Stores lists the stores that the observer could read.
	Stores []Store
	// Data has the findings about the backups that the labels of services request.
	Data Findings
	// Outside are the ready nodes that are not gossip peers of the observer, whose node ID is Self.
	Outside []GossipNode
	Self    string
}

// StaleNode is a stale node: it has the manager role but no vote. It is left by a dead manager or a
// failed join, or is being promoted.
type StaleNode struct {
	ID   string
	Name string // empty if the node has never connected
	Addr string // of its host, an IP address
	// Ready is true if its node is ready, Closed if its manager port is closed.
	Ready, Closed bool
	Changed       time.Time // the last update of its node object
}

// changedWithin reports whether a node changed so recently that its ports may not be open
// yet.
func (v View) changedWithin(window time.Duration, changed time.Time) bool {
	return !changed.IsZero() && v.At.Sub(changed).Abs() < window
}

// Settling reports whether raft and a node's session disagree about a manager, as they do for some
// seconds after it starts or stops.
func (v View) Settling() bool {
	return slices.ContainsFunc(v.Voters, func(m Voter) bool {
		return (m.State == "down" && m.Reach == Reachable) || (m.State == "ready" && m.Reach == Unreachable)
	})
}

// Work is a running operation that stops managers, one at a time.
type Work struct {
	Text string // such as: rolling backup by m1 since 02:10 UTC
	Node string // id of the manager that is stopped for it, empty for none
}

// Failing is a schedule whose last run failed.
type Failing struct {
	Name    string `json:"name"`
	Runs    int    `json:"runs"` // consecutive failures
	Error   string `json:"error,omitempty"`
	Runbook string `json:"runbook"`
}

// Majority is how many of n voters a quorum needs.
func Majority(n int) int { return n/2 + 1 }
