package quorum

import "github.com/swarmdr/swarmdr/internal/rules/reach"

// Diagnose tells the managers that run from those that may be lost. hasQuorum means that the observer has a leader and a quorum.
func (v View) Diagnose(hasQuorum bool, store reach.Store) reach.Diagnosis {
	facts := reach.Facts{Self: v.Self, Store: store}
	for _, m := range v.Voters {
		n := reach.Node{ID: m.ID, Name: m.name(), Addr: m.Addr, Role: reach.Voter, Link: links[m.Reach], Answer: v.answerOf(m)}
		n.IsReplaced = m.Successor != ""
		n.DiskFails = m.linkFacts() != nil && m.linkFacts().DiskError != ""
		n.HasMoved = m.Facts != nil && m.Facts.Moved && !m.Facts.LacksNewAddress
		if m.ID == v.Self && hasQuorum {
			n.Answer = reach.HasLeader
		}
		facts.Nodes = append(facts.Nodes, n.SeenAt(m.CallsFrom))
	}
	return reach.Diagnose(facts)
}

var links = map[Reach]reach.Link{Unknown: reach.LinkUnknown, Reachable: reach.LinkUp, Unreachable: reach.LinkDown}

func (v View) answerOf(m Voter) reach.Answer {
	facts := m.linkFacts()
	hasCertificateOnPort := !m.NotAfter.IsZero()
	switch {
	case facts == nil && !hasCertificateOnPort:
		return reach.NoAnswer
	case facts == nil:
		return reach.Answered
	case facts.Locked:
		return reach.NeedsKey
	case facts.Stopped, facts.Held != nil:
		return reach.NotStarted
	case facts.Dockerd == reach.DockerdUp && v.changedWithin(sessionTimeout, facts.UpSince): // the leader may not have noticed it yet
		return reach.Answered
	}
	return facts.Dockerd.Answer()
}

// findBlocked reports the unreachable managers whose dockerd runs.
func (d Verdict) findBlocked(f *Findings) {
	if !d.HasQuorum { // the cause of the outage names them
		return
	}
	for _, n := range d.Diagnosis.Voters(reach.In(reach.Blocked)) {
		if m, _ := d.View.voter(n.ID); d.View.restarting(m) {
			continue
		}
		problem, remedy := reach.Explain(n)
		f.Add(StatusWarning, CodePort, n.Name, "%s. %s", problem, remedy)
	}
}
