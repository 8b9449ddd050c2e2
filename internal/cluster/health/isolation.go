package health

import (
	"cmp"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
)

// Reach counts the managers as this one sees them.
func (q Quorum) Reach() replacement.Reach {
	reach := replacement.Reach{Voters: q.Voters}
	for _, m := range q.Managers {
		switch {
		case m.Self:
		case m.Reach == quorum.Reachable.String():
			reach.Reachable++
		case m.Reach == quorum.Unreachable.String():
			reach.Unreachable++
		}
	}
	return reach
}

// Diagnose tells the managers that run from those that may be lost.
func (r *Report) Diagnose() reach.Diagnosis {
	view := quorum.View{At: r.Quorum.At}
	for _, m := range r.Quorum.Managers {
		v := m.voter()
		v.CallsFrom = r.Local.Callers[m.NodeID]
		view.Voters = append(view.Voters, v)
		if m.Self {
			view.Self = v.ID
		}
	}

	var store reach.Store
	if r.Partition != nil {
		store = reach.Store{WentOn: true, Writer: r.Partition.Newest.NodeID}
	}
	hasLeader := slices.ContainsFunc(r.Quorum.Managers, func(m Member) bool { return m.Leader })
	return view.Diagnose(r.Quorum.HasQuorum && hasLeader, store)
}

func (m Member) voter() quorum.Voter {
	v := quorum.Voter{
		ID: cmp.Or(m.NodeID, m.Hostname), Hostname: m.Hostname, Addr: m.Addr, Reach: quorum.ParseReach(m.Reach),
		Successor: m.Successor, NotAfter: m.CertificateNotAfter, Facts: m.facts,
	}
	if v.Facts == nil && m.Local != nil { // the report was read from JSON
		v.Facts = facts(*m.Local, 0)
	}
	return v
}
