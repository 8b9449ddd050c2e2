package quorum

import (
	"fmt"
	"slices"
)

// SafeToStop reports whether the quorum survives a stop of this manager: the other reachable
// voters must be a majority, and a configured unlock key must unlock it again. If not,
// it gives the reason.
func (d Verdict) SafeToStop(id string) (safe bool, reason string) {
	m, found := d.View.voter(id)
	switch {
	case !found:
		return false, "it is not a manager of this swarm"
	case d.Voters == 1:
		return false, "it is the only manager, so the swarm could not be managed"
	case !d.HasQuorum:
		return false, fmt.Sprintf("there is no quorum: %d of %d reachable, %d needed", d.Reachable, d.Voters, d.Majority)
	case !d.View.LeaderKnown:
		return false, "the leader is unknown"
	case d.Leader == "":
		return false, "the swarm has no leader"
	case m.Reach != Reachable:
		return false, "it may not be reachable itself"
	case d.Reachable-1 < d.Majority:
		return false, fmt.Sprintf("%d of %d would be left, %d needed", d.Reachable-1, d.Voters, d.Majority)
	case !d.network.canLead(func(m *Voter) bool { return m.ID == id }):
		return false, "no other manager can reach a majority: " + d.explainLinks()
	case d.View.Work != nil:
		return false, "managers are being stopped: " + d.View.Work.Text
	case m.Facts != nil && m.Facts.Key == KeyWrong:
		return false, "its saved unlock key is wrong, so it would stay locked"
	case m.Facts != nil && m.Facts.Key == KeyUnknown && m.Facts.Autolock:
		return false, "its unlock key cannot be checked, so it might stay locked"
	default:
		return true, ""
	}
}

// StopOrder returns the node IDs with the leader last, because each stop of a leader costs
// an election.
func (d Verdict) StopOrder() []string {
	var order, leaders []string
	for _, m := range d.View.Voters {
		if m.Leader {
			leaders = append(leaders, m.ID)
			continue
		}
		order = append(order, m.ID)
	}
	return append(order, leaders...)
}

func (v View) voter(id string) (Voter, bool) {
	if i := slices.IndexFunc(v.Voters, func(m Voter) bool { return m.ID == id }); i >= 0 {
		return v.Voters[i], true
	}
	return Voter{}, false
}
