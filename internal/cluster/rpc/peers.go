package rpc

import (
	"cmp"
	"net"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
)

// Peer is a manager and the address of its agent. Addr is host:port, empty if
// unknown.
type Peer struct {
	NodeID   string
	Hostname string
	Addr     string
}

func (p Peer) name() string {
	return cmp.Or(p.Hostname, p.NodeID)
}

// Member is a manager as the swarm knows it. Addr is the host:port of its raft
// member.
type Member struct {
	NodeID   string
	Hostname string
	Addr     string
}

// MembersOf omits stale nodes.
func MembersOf(managers []engine.Node) []Member {
	var all []Member
	for _, m := range managers {
		if !m.Stale {
			all = append(all, Member{NodeID: m.NodeID, Hostname: m.Hostname, Addr: m.Addr})
		}
	}
	return all
}

// PeersOf returns the agents of the members, sorted by host name. All use the
// same port, DefaultPort if empty.
func PeersOf(members []Member, port string) []Peer {
	port = cmp.Or(port, DefaultPort)
	var all []Peer
	for _, m := range members {
		all = append(all, Peer{NodeID: m.NodeID, Hostname: m.Hostname, Addr: agentAddr(m.Addr, port)})
	}
	slices.SortStableFunc(all, func(a, b Peer) int { return strings.Compare(a.name(), b.name()) })
	return all
}

// agentAddr returns "" for a member without a usable address.
func agentAddr(raft, port string) string {
	host, _, err := net.SplitHostPort(raft)
	if err != nil || host == "" || net.ParseIP(host).IsUnspecified() {
		return ""
	}
	return net.JoinHostPort(host, port)
}

// Roster holds the last known managers. It is safe for concurrent use. The zero Roster is empty.
type Roster struct{ peers atomic.Pointer[[]Peer] }

// Set replaces the managers.
func (r *Roster) Set(peers []Peer) {
	kept := slices.Clone(peers)
	r.peers.Store(&kept)
}

// Peers returns the managers. Do not change the result.
func (r *Roster) Peers() []Peer {
	if all := r.peers.Load(); all != nil {
		return *all
	}
	return nil
}

// Has reports whether a node is in the roster, for IdentityOptions.Manager.
func (r *Roster) Has(nodeID string) bool {
	return slices.ContainsFunc(r.Peers(), func(p Peer) bool { return p.NodeID == nodeID })
}
