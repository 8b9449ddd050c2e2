package quorum

import (
	"fmt"
	"math/bits"
	"slices"
)

// maxExactVoters limits the search for the smallest fatal loss, which takes exponential time.
const maxExactVoters = 16

// network is the reachable voters and the links between them.
type network struct {
	voters   []*Voter
	broken   [][]int // for each voter, the indexes of the voters that it has no link to
	majority int
}

func (v View) network() network {
	n := network{majority: Majority(len(v.Voters))}
	for i := range v.Voters {
		if v.Voters[i].Reach == Reachable {
			n.voters = append(n.voters, &v.Voters[i])
		}
	}
	n.broken = make([][]int, len(n.voters))
	for i, a := range n.voters {
		for j, b := range n.voters[:i] {
			if !a.dials(b) || !b.dials(a) { // raft replies over a connection of its own
				n.broken[i], n.broken[j] = append(n.broken[i], j), append(n.broken[j], i)
			}
		}
	}
	return n
}

// dials assumes that m can connect to other unless there is evidence against it. A manager that
// cannot connect to the leader counts only for the links that its own probes confirm.
func (m *Voter) dials(other *Voter) bool {
	if m.lostSession() {
		return !other.Leader && m.sees(other) == Reachable
	}
	return m.sees(other) != Unreachable
}

// lostSession reports whether m participates in raft but cannot reach the leader's port. Docker
// lists a dead voter the same way if another node answers at its address.
func (m *Voter) lostSession() bool {
	return m.State == "down" && m.Reach == Reachable && !m.Leader
}

// returning reports whether m has lost its session only because it has just been restarted.
func (v View) returning(m *Voter) bool {
	f := m.linkFacts()
	if !m.lostSession() {
		return false
	}
	if v.restarting(*m) {
		return true
	}
	return f != nil && (f.Stopped || v.changedWithin(sessionTimeout, f.UpSince))
}

// canLead reports whether some manager has links to a majority, itself included, once the lost
// ones are gone.
func (n network) canLead(lost func(*Voter) bool) bool {
	left := 0
	for _, m := range n.voters {
		if !lost(m) {
			left++
		}
	}
	for i, leader := range n.voters {
		if left < n.majority || lost(leader) {
			continue
		}
		votes := left
		for _, j := range n.broken[i] {
			if !lost(n.voters[j]) {
				votes--
			}
		}
		if votes >= n.majority {
			return true
		}
	}
	return false
}

// margin returns how many managers can be lost, whichever they are, so that one of the others
// can still lead. With more than maxExactVoters reachable voters it is a lower bound.
func (n network) margin() int {
	bound := n.sureMargin()
	limit := len(n.voters) - n.majority
	if bound >= limit || len(n.voters) > maxExactVoters {
		return bound
	}
	all := uint(1)<<len(n.voters) - 1
	links := make([]uint, len(n.voters))
	for i, broken := range n.broken {
		links[i] = all
		for _, j := range broken {
			links[i] &^= 1 << j
		}
	}
	for lost := range all {
		if size := bits.OnesCount(lost); size <= limit && !hasLeader(links, all&^lost, n.majority) {
			limit = size - 1
		}
	}
	return max(limit, 0)
}

// hasLeader is canLead for sets of voters as bit masks.
func hasLeader(links []uint, left uint, majority int) bool {
	for i, linked := range links {
		if left&(1<<i) != 0 && bits.OnesCount(linked&left) >= majority {
			return true
		}
	}
	return false
}

// sureMargin returns the largest k for which k+1 managers each have k votes to spare. One of
// them outlives any k losses, and can lead.
func (n network) sureMargin() int {
	spare := make([]int, len(n.voters))
	for i, broken := range n.broken {
		spare[i] = len(n.voters) - len(broken) - n.majority
	}
	slices.Sort(spare)
	slices.Reverse(spare)
	k := 0
	for k+1 < len(spare) && spare[k+1] >= k+1 {
		k++
	}
	return k
}

// limitedByLinks reports whether the margin is smaller than the count of managers suggests.
func (d Verdict) limitedByLinks() bool { return d.MayFail < d.Reachable-d.Majority }

// onlyRestarts reports whether a planned or recent restart explains every missing manager and link.
func (d Verdict) onlyRestarts() bool {
	n := d.network
	for i, broken := range n.broken {
		for _, j := range broken {
			if !d.View.returning(n.voters[i]) && !d.View.returning(n.voters[j]) {
				return false
			}
		}
	}
	return d.onlyPlannedOutage() || (d.Reachable == d.Voters && slices.ContainsFunc(n.voters, d.View.returning))
}

// explainLinks names the manager with the most broken links. There must be one.
func (d Verdict) explainLinks() string {
	n := d.network
	worst, ends := 0, 0
	for i, broken := range n.broken {
		ends += len(broken)
		if more := len(broken) - len(n.broken[worst]); more > 0 || (more == 0 && n.voters[i].lostSession()) {
			worst = i
		}
	}
	m := n.voters[worst]
	broken := n.broken[worst]
	var text string
	switch {
	case d.View.returning(m):
		text = m.name() + " is still reconnecting after a restart"
	case m.lostSession():
		text = m.name() + " cannot connect to the leader"
	case len(broken) == 1:
		text = fmt.Sprintf("the link between %s and %s is broken", m.name(), n.voters[broken[0]].name())
	default:
		text = fmt.Sprintf("the links between %s and %d other managers are broken", m.name(), len(broken))
	}
	switch others := ends/2 - len(broken); others {
	case 0:
		return text
	case 1:
		return text + ", and 1 other link is broken"
	default:
		return fmt.Sprintf("%s, and %d other links are broken", text, others)
	}
}
