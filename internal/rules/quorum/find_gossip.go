package quorum

import (
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// GossipNode is a node that may take part in the gossip of an overlay network.
type GossipNode struct {
	ID       string `json:"node_id"`
	Hostname string `json:"hostname"`
	// Addr is its IP address, as far as the managers know it.
	Addr    string `json:"addr"`
	Manager bool   `json:"manager,omitempty"`
	// Expected means that it is ready, and must be a peer in the network. Down means that it is not
	// even about to connect.
	Expected bool `json:"-"`
	Down     bool `json:"-"`
	// Changed is the last update of its node object.
	Changed time.Time `json:"-"`
	// Listens means that its gossip port accepts connections. Since is when it was first seen outside
	// the gossip.
	Listens bool      `json:"-"`
	Since   time.Time `json:"since"`
}

// OutsideGossip returns the nodes that are not among the peers of a network, which are IP addresses. A
// node behind NAT or with several interfaces gossips under an address that the managers do not know. So
// no node counts as expected if there are enough such peers to account for all.
func OutsideGossip(nodes []GossipNode, peers []string) []GossipNode {
	unknown := slices.DeleteFunc(slices.Clone(peers), func(ip string) bool {
		return slices.ContainsFunc(nodes, func(n GossipNode) bool { return n.Addr == ip })
	})
	outside := slices.DeleteFunc(slices.Clone(nodes), func(n GossipNode) bool { return n.Down || slices.Contains(peers, n.Addr) })
	if len(slices.DeleteFunc(slices.Clone(outside), func(n GossipNode) bool { return !n.Expected })) <= len(unknown) {
		return slices.DeleteFunc(outside, func(n GossipNode) bool { return n.Expected })
	}
	return outside
}

// findGossip reports a lasting split. A node that has just failed leaves the gossip before Docker lists
// it as down, and one that has just started joins it within a minute.
func (v View) findGossip(f *Findings) {
	self := slices.IndexFunc(v.Voters, func(m Voter) bool { return m.ID == v.Self })
	if self < 0 {
		return
	}
	me := v.Voters[self]
	var workers []string
	for _, n := range v.Outside {
		isSettled := !v.changedWithin(gossipTimeout, n.Changed) && !v.changedWithin(gossipTimeout, me.returnedAt())
		isAlive := n.Listens || slices.ContainsFunc(v.Voters, func(m Voter) bool { return m.ID == n.ID && m.Reach == Reachable })
		switch {
		case n.ID == me.ID && v.changedWithin(overlayStartTimeout, me.returnedAt()):
		case n.ID == me.ID:
			f.Add(StatusWarning, CodeGossip, n.Hostname, "%s has no overlay networks, so its tasks and published ports are unreachable", n.Hostname).
				Fix(remedy.Say("Restart and unlock dockerd there, once %s succeeds", safeToStop))
		case v.changedWithin(gossipTimeout, n.Since) && (!isAlive || !isSettled):
		case n.Manager:
			f.Add(StatusWarning, CodeGossip, n.Hostname, "%s is ready but is not a gossip peer of %s, so overlay networks do not connect them", n.Hostname, me.name()).
				Fix(remedy.Say("Open 7946/tcp and 7946/udp between them")).
				Fix(remedy.Say("If that does not help, restart and unlock dockerd on %s, once %s succeeds there", n.Hostname, safeToStop))
		default:
			workers = append(workers, n.Hostname)
		}
	}
	if n := len(workers); n > 0 {
		f.Add(StatusWarning, CodeGossip, "", "%s %s ready but outside the gossip of %s, so overlay networks do not connect them",
			words.List(workers), words.Plural(n, "is", "are"), me.name()).
			Fix(remedy.Say("Check that 7946/tcp and 7946/udp are open, and run %s", remedy.Cmd("swarmdr recover worker --managers", me.Addr).On(words.List(workers)))).
			Fix(remedy.Say("If that changes nothing, restart dockerd there, which restarts its containers")).
			Affects = workers
	}
}
