package recover

import (
	"cmp"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// Diagnose tells the nodes that run from those that may be lost, and chooses the next step.
func (e *Evidence) Diagnose(store reach.Store) reach.Diagnosis {
	f := reach.Facts{Store: store}
	switch {
	case e.Serving != nil:
		f.Self = e.Serving.Self
		f.Nodes = e.listedNodes()
	case e.HasSurvivor():
		f.Self = e.Contents.NodeID
		f.Nodes = append(e.loggedNodes(), reach.Node{ID: f.Self, Name: e.Hostname, Role: reach.Voter})
	default:
		f.Nodes = e.loggedNodes()
	}

	for i, n := range f.Nodes {
		if n.ID == f.Self {
			f.Nodes[i] = e.describeSelf(n)
		} else {
			f.Nodes[i] = n.With(e.seen[n.ID])
		}
	}
	return reach.Diagnose(f)
}

func (e *Evidence) describeSelf(n reach.Node) reach.Node {
	n.Link = reach.LinkUp
	n.HasMoved = e.addressChanged
	n.Log = reach.Log{Term: e.Contents.Term, Index: e.Contents.Index}
	n.Answer = reach.Answered
	if e.Leads {
		n.Answer = reach.HasLeader
	}
	return n
}

// listedNodes returns the nodes of a swarm with a quorum.
func (e *Evidence) listedNodes() (all []reach.Node) {
	for _, listed := range e.Serving.Nodes {
		n := reach.Node{ID: listed.ID, Name: cmp.Or(listed.Hostname, listed.ID), Addr: cmp.Or(listed.Addr, listed.Host)}
		if peer, isPeer := find.First(e.Peers, func(p Peer) bool { return p.NodeID == listed.ID }); isPeer {
			n = e.voterOf(peer)
		}

		switch {
		case listed.Voter:
			n.Role = reach.Voter
		case listed.Manager && listed.Hostname == "": // a failed join has left it, so it has no host
			continue
		case listed.Manager:
			n.Role = reach.Promoted
		}
		switch {
		case listed.alive():
			n.Link = reach.LinkUp
		case listed.Voter, listed.Down:
			n.Link = reach.LinkDown
		}
		if listed.Leader {
			n.Answer = reach.HasLeader
		}
		n.IsReplaced = !listed.alive() && rejoinedAs(e.Serving.Nodes, listed).ID != ""
		all = append(all, n)
	}
	return all
}

// loggedNodes returns the nodes of the log, except a survivor's own. Without a quorum, no worker has a connection.
func (e *Evidence) loggedNodes() (all []reach.Node) {
	for _, p := range e.Peers {
		all = append(all, e.voterOf(p))
	}
	if e.Snapshot != nil && !e.HasSurvivor() {
		all = append(all, e.voterOf(e.Snapshot.Manager))
	}

	for _, w := range e.nonVoters {
		n := reach.Node{ID: w.NodeID, Name: w.Hostname, Addr: w.Addr, Link: reach.LinkDown}
		if e.isDemoted(w.NodeID) {
			n.Role = reach.Demoted
		}
		all = append(all, n)
	}
	return all
}

func (e *Evidence) voterOf(p Peer) reach.Node {
	n := reach.Node{ID: p.NodeID, Name: cmp.Or(p.Hostname, p.NodeID), Addr: p.Addr, Role: reach.Voter, Link: reach.LinkDown, IsReplaced: p.Replaced()}
	if log, isKnown := e.logOf(p); isKnown {
		n.Log = reach.Log{Term: log.Term, Index: log.Index}
	}
	if p.Alive {
		n.Link = reach.LinkUp
	}

	m, _ := find.First(e.Managers, func(m Manager) bool { return m.NodeID == p.NodeID })
	switch {
	case e.hasExamined(p):
		n.HasMoved = e.HasMoved(m)
		n.Answer = Position{Engine: m.Status, Stopped: m.Stopped, Leads: m.Leads}.answer()
	case p.Agent != nil:
		n.Answer = p.Agent.answer()
	case p.Alive && p.AnswersAs == "":
		n.Answer = reach.Answered
	}
	return n
}

func (p Position) answer() reach.Answer {
	switch {
	case p.Leads:
		return reach.HasLeader
	case p.Stopped, p.Engine.State == StateInactive, p.Engine.State == StateError:
		return reach.NotStarted
	case p.Engine.State == StateLocked:
		return reach.NeedsKey
	}
	return reach.HasNoLeader // dockerd does not even report its state without one
}

// LostNodes returns the OldNodes that may need another host, or that have got one. Without a quorum these include the
// workers that do not answer, because no manager knows their state.
func (e *Evidence) LostNodes() []OldNode {
	if e.state == nil {
		return nil
	}
	d := e.Diagnose(reach.Store{})
	return slices.DeleteFunc(e.OldNodes(), func(old OldNode) bool {
		n := d.Node(old.NodeID)
		if n.ID == "" || old.NodeID == e.Contents.NodeID {
			return true
		}
		isGivenUp := old.HasHost && n.IsAbsent()
		return d.DefaultFor(n) == reach.NotAsked && !isGivenUp
	})
}

// Lacks reports whether a recovery from this evidence would lack an entry that a manager has committed in its timeline.
func (e *Evidence) Lacks(nodeID string, term, index uint64) bool {
	// A forced cluster has entries of its own at the indexes of the managers that it has removed.
	isRemoved := slices.ContainsFunc(e.nonVoters, func(n nonVoter) bool { return n.NodeID == nodeID && n.hasManagerRole })
	if isRemoved && index > e.lastRemoval {
		return true
	}
	if e.Serving != nil { // it keeps all that it commits
		return false
	}
	return reach.Log{Term: term, Index: index}.IsNewerThan(reach.Log{Term: e.Contents.Term, Index: e.Contents.Index})
}
