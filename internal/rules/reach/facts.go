// Package reach tells a node that is lost from one that cannot be reached, and chooses the next step for the swarm.
// status, the alarms, the page, the dialogue and the plan all present its result.
//
// It is pure: callers collect [Facts] and pass them to [Diagnose].
package reach

import (
	"cmp"
	"net/netip"
	"strconv"
)

// Facts are what one host knows about the swarm.
type Facts struct {
	// Self is the node ID of this host's manager. It is empty on a new host.
	Self  string
	Nodes []Node
	Store Store
}

// Node is a manager or a worker. Zero values mean unknown.
type Node struct {
	ID, Name string
	// Addr is the HOST:PORT of a voter, or the HOST from which another node has connected.
	Addr   string
	Role   Role
	Link   Link
	Answer Answer
	// HasMoved means that its host has another address than the one at which the swarm looks for it.
	HasMoved bool
	// NewAddr is that IP address, if the node was seen there.
	NewAddr string
	// IsReplaced means that its host has joined again as another node.
	IsReplaced bool
	// DiskFails means that its agent has found an I/O error or a read-only file system in Docker's data root.
	DiskFails bool
	Log       Log
}

// Dockerd is what a host has just found out about its own dockerd. It is empty if dockerd has not answered in time,
// and in the reports of release 8909fc07 and earlier.
type Dockerd string

// The states of dockerd.
const (
	DockerdUp Dockerd = "up"
	// DockerdDown means that dockerd, or its part in the swarm, does not run.
	DockerdDown Dockerd = "down"
)

// Answer returns the answer of a host that has reported this state.
func (d Dockerd) Answer() Answer {
	switch d {
	case DockerdUp:
		return Started
	case DockerdDown:
		return NotStarted
	}
	return Answered
}

// Sighting is what the agent of a node has shown to a recovery. IP is where it has proved its identity.
type Sighting struct {
	IP        string
	Dockerd   Dockerd
	DiskFails bool
}

// With adds a sighting, which may be zero.
func (n Node) With(s Sighting) Node {
	n = n.SeenAt(s.IP)
	n.DiskFails = s.DiskFails
	if n.Answer == Answered {
		n.Answer = s.Dockerd.Answer()
	}
	return n
}

// SeenAt adds that the agent of a node has proved its identity at an IP address, which may be empty.
func (n Node) SeenAt(ip string) Node {
	if ip == "" || n.Answer != NoAnswer { // a host that answers at its own address may call from a second one
		return n
	}
	n.Answer = Answered
	if own, _ := n.hostAndPort(); n.Link == LinkDown && ip != own {
		n.HasMoved = true
		n.NewAddr = ip
	}
	return n
}

// hostAndPort returns the default port for a node whose address has none.
func (n Node) hostAndPort() (host, port string) {
	addr, err := netip.ParseAddrPort(n.Addr)
	if err != nil {
		return n.Addr, "2377"
	}
	return addr.Addr().String(), strconv.Itoa(int(addr.Port()))
}

// Role is a node's part in the swarm.
type Role int

// The roles.
const (
	Worker Role = iota
	Voter
	// Promoted has the manager role, but no vote.
	Promoted
	// Demoted is a worker that may still have the certificate of a manager.
	Demoted
)

// Link is the state of a node's connection to the swarm: the port of a voter, or the heartbeat of another node.
type Link int

// The states of a link.
const (
	LinkUnknown Link = iota
	LinkUp
	LinkDown
)

// Answer is what a host has reported after it has proved its node ID. A stranger at its address gives no Answer.
type Answer int

// The answers. All but the first show that the host runs.
const (
	NoAnswer Answer = iota
	// Answered says nothing about dockerd.
	Answered
	// NotStarted means that dockerd, or its part in the swarm, does not run.
	NotStarted
	NeedsKey
	// Started means that dockerd runs. So do the answers below, which also say whether it has a leader.
	Started
	HasNoLeader
	HasLeader
)

// Log is the last entry of a manager's log.
type Log struct{ Term, Index uint64 }

// IsNewerThan reports whether an election would prefer this log.
func (l Log) IsNewerThan(other Log) bool {
	return cmp.Or(cmp.Compare(l.Term, other.Term), cmp.Compare(l.Index, other.Index)) > 0
}

// Store is what the stores show about the other managers.
type Store struct {
	// WentOn means that they have committed a write after this manager had lost them. Writer is the node that stored it.
	WentOn bool
	Writer string
	// IsFork means that this manager has since been forced into a cluster without them.
	IsFork bool
}

// State is what is known to be wrong with a node.
type State int

// The states. Only a Silent node may be lost, and only one whose disk fails is known to need its backups.
const (
	Unchecked State = iota
	Connected
	Silent
	Replaced
	Moved
	// Stuck is between two roles.
	Stuck
	Stopped
	Locked
	// Blocked has a running dockerd, and no connection on the managers' port.
	Blocked
	// Unexplained has no such connection either, and nothing is known about its dockerd.
	Unexplained
	// DiskFailed may still have its connection.
	DiskFailed
)

// State depends on this node alone.
func (n Node) State() State {
	switch {
	case n.IsReplaced:
		return Replaced
	case n.DiskFails:
		return DiskFailed
	case n.HasMoved:
		return Moved
	case n.Link == LinkUp:
		return Connected
	case n.Link == LinkUnknown:
		return Unchecked
	case n.Answer == NoAnswer:
		return Silent
	case n.changesRole():
		return Stuck
	case n.Answer == NotStarted:
		return Stopped
	case n.Answer == NeedsKey:
		return Locked
	case n.Answer == Answered:
		return Unexplained
	}
	return Blocked
}

// Runs reports whether the node has proved that its host runs.
func (n Node) Runs() bool {
	switch n.State() {
	case Unchecked, Silent, Replaced:
		return false
	default:
		return true
	}
}

// IsAbsent reports whether the node runs, but does not take part in the swarm, or cannot go on doing so.
func (n Node) IsAbsent() bool { return n.Runs() && n.State() != Connected }

func (n Node) changesRole() bool { return n.Role == Promoted || n.Role == Demoted }
