package recover

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// Serving is a swarm that has a leader and a quorum, as one of its managers lists it.
type Serving struct {
	// Through is the host name of the manager that was asked.
	Through   string `json:"through"`
	ClusterID string `json:"cluster_id"`
	// Self is the node ID of this host's manager, empty if it is not known.
	Self string `json:"self,omitempty"`
	// Free is the free space in bytes on the file system of this host's directory.
	Free  uint64 `json:"free"`
	Nodes []Node `json:"nodes"`
	// Strays are voters of the log without a node object. No API removes them. They count
	// as unreachable.
	Strays []string `json:"strays,omitempty"`
}

// tally counts the voters and the reachable voters.
type tally struct{ voters, reachable int }

func (s *Serving) tally() tally {
	t := tallyOf(s.Nodes)
	t.voters += len(s.Strays)
	return t
}

func tallyOf(nodes []Node) (t tally) {
	for _, n := range nodes {
		if n.Voter {
			t.voters++
		}
		if n.Voter && n.Reachable {
			t.reachable++
		}
	}
	return t
}

func (t tally) hasQuorum() bool { return t.reachable >= quorum.Majority(t.voters) }

func (t tally) String() string {
	return fmt.Sprintf("%d of %s reachable, %d needed", t.reachable, words.Count(t.voters, "voter", "voters"), quorum.Majority(t.voters))
}

// describe formats the tally for the text of a step.
func (t tally) describe() string {
	switch {
	case t.reachable < t.voters:
		return fmt.Sprintf("%d of %d managers reachable, %d needed", t.reachable, t.voters, quorum.Majority(t.voters))
	case t.voters == 1:
		return "1 reachable manager"
	}
	return fmt.Sprintf("%d managers, all reachable", t.voters)
}

func (t tally) without(n Node) tally {
	if !n.Voter {
		return t
	}
	return tally{t.voters - 1, t.reachable - boolToInt(n.Reachable)}
}

// stopped returns the tally while a voter is down.
func (t tally) stopped(n Node) tally {
	return tally{t.voters, t.reachable - boolToInt(n.Voter && n.Reachable)}
}

func boolToInt(yes bool) int {
	if yes {
		return 1
	}
	return 0
}

// refuseStop returns ErrCostsQuorum if the swarm needs the node for its quorum.
func (s *Serving) refuseStop(n Node) error {
	if after := s.tally().stopped(n); !after.hasQuorum() {
		return fmt.Errorf("stop %s: %w: %s without it", cmp.Or(n.Hostname, n.ID), ErrCostsQuorum, after)
	}
	return nil
}

// refuseRemoval returns ErrCostsQuorum if the removal would cost the quorum.
func (s *Serving) refuseRemoval(n Node) error {
	now := s.tally()
	if !now.hasQuorum() {
		return fmt.Errorf("remove %s: %w: only %s", cmp.Or(n.Hostname, n.ID), ErrCostsQuorum, now)
	}
	if after := now.without(n); after.voters == 0 || !after.hasQuorum() {
		return fmt.Errorf("remove %s: %w: %s without it", cmp.Or(n.Hostname, n.ID), ErrCostsQuorum, after)
	}
	return nil
}

func (s *Serving) hasLeader() bool {
	return slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.Leader })
}

func (s *Serving) node(id string) (Node, bool) {
	return nodeByID(s.Nodes, id)
}

func nodeByID(nodes []Node, id string) (Node, bool) {
	return find.First(nodes, func(n Node) bool { return n.ID == id && id != "" })
}

func (s *Serving) hasNode(id string) bool {
	_, ok := s.node(id)
	return ok
}

func (s *Serving) nodesNamed(name string) []Node {
	return slices.DeleteFunc(slices.Clone(s.Nodes), func(n Node) bool { return n.Hostname != name && n.ID != name })
}

// remove deletes a node from the list, not from the swarm.
func (s *Serving) remove(id string) {
	s.Nodes = slices.DeleteFunc(s.Nodes, func(n Node) bool { return n.ID == id })
}

// label is the name to print beside the node ID. A node whose join failed has no host name.
func (n Node) label() string { return cmp.Or(n.Hostname, "a manager without a name") }

func (n Node) describeRole() string {
	switch {
	case n.Voter && n.Reachable:
		return "voter, reachable"
	case n.Voter:
		return "voter, unreachable"
	case n.Manager:
		return "stale: manager role but no vote"
	}
	return "worker"
}

// alive reports whether the managers get heartbeats from the node. An unreachable voter stays
// listed as ready for a while after its death.
func (n Node) alive() bool { return n.Reachable || (n.Ready && !n.Voter) }

// rejoinedAs returns the node under which the same host is in the swarm now, zero if there
// is none.
func rejoinedAs(nodes []Node, n Node) Node {
	to, _ := find.First(nodes, func(o Node) bool { return o.entry().Succeeds(n.entry()) })
	return to
}

func (n Node) entry() quorum.NodeEntry {
	return quorum.NodeEntry{ID: n.ID, Hostname: n.Hostname, Host: n.Host, Ready: n.Ready}
}

// oneNodePerHost returns one node ID for each host. A reinstalled host can have left several
// nodes, and they are removed together.
func oneNodePerHost(nodes []Node) []string {
	var ids, hosts []string
	for _, n := range nodes {
		if !slices.Contains(hosts, n.Host) {
			ids = append(ids, n.ID)
			hosts = append(hosts, n.Host)
		}
	}
	return ids
}

func (n Node) labelNames() string {
	return strings.Join(slices.Sorted(maps.Keys(n.Labels)), ", ")
}
