package recover

import (
	"fmt"
	"slices"
)

// Fence records why an unreachable manager will not act on its old log any more. By is empty if there
// is no evidence of that. Return describes what happens if the manager comes back with its old log
// anyway.
type Fence struct {
	// Name is the host name, or the node ID if other nodes have the same name.
	Name   string   `json:"name"`
	NodeID string   `json:"node_id"`
	By     FencedBy `json:"by,omitempty"`
	Return string   `json:"return"`
	// Lost describes what may be lost with its log, empty if nothing is.
	Lost string `json:"lost,omitempty"`
}

// FencedBy is the reason why a manager counts as fenced.
type FencedBy string

// The reasons, the safest first.
const (
	// FencedLeft: its dockerd answers and is in no swarm.
	FencedLeft FencedBy = "left"
	// FencedReplaced: another voter of the log answers at its address, because its host
	// was reinstalled and joined again.
	FencedReplaced FencedBy = "replaced"
	// FencedAgent: its agent answers, and stops dockerd before anything is changed. The agent's report
	// afterwards verifies that.
	FencedAgent FencedBy = "agent"
	// FencedReached: its dockerd answers and has no leader. The recovery makes it leave.
	FencedReached FencedBy = "reached"
	// FencedStopped: its own host reports that no process listens on dockerd's socket.
	FencedStopped FencedBy = "stopped"
	// FencedConfirmed: the operator confirms it in PlanOptions.Fenced.
	FencedConfirmed FencedBy = "word"
)

// planFences fills in the plan's fences. It refuses if the evidence contradicts the
// operator.
func (p *Plan) planFences(e *Evidence, o PlanOptions) error {
	peers := e.Elsewhere()
	for _, name := range o.Fenced {
		i := slices.IndexFunc(peers, func(p *Peer) bool { return p.hasName(name) && !p.Replaced() })
		if i < 0 {
			i = slices.IndexFunc(peers, func(p *Peer) bool { return p.hasName(name) })
		}
		if i < 0 {
			return fmt.Errorf("fenced %s: %w", name, ErrUnknownManager)
		}
		if peers[i].Alive {
			return fmt.Errorf("%s was named as fenced, but answers at %s: %w", name, peers[i].Addr, ErrNotFenced)
		}
		p.Fenced = append(p.Fenced, peers[i].NodeID)
	}
	slices.Sort(p.Fenced)
	p.Fenced = slices.Compact(p.Fenced)
	for _, peer := range peers {
		if peer.Alive {
			continue
		}
		f := Fence{Name: e.nameOf(*peer), NodeID: peer.NodeID, By: e.fencedBy(*peer, o)}
		f.Return = describeReturn(f.By, e.isNamed(peer.NodeID))
		if peer.NodeID == e.Contents.NodeID {
			f.Return = describeDuplicateReturn(f.By)
		}
		if p.Situation == QuorumLost {
			f.Lost = e.describeLostLog(*peer, f.By)
		}
		p.Fences = append(p.Fences, f)
		if f.By == FencedAgent && p.Situation != Rewound {
			p.warnHeld(e, peer)
		}
	}
	p.warnOthersHold(e)
	return nil
}

func (e *Evidence) fencedBy(p Peer, o PlanOptions) FencedBy {
	confirmed := slices.Contains(o.Fenced, p.Hostname) || slices.Contains(o.Fenced, p.NodeID)
	i := slices.IndexFunc(e.Managers, func(m Manager) bool { return m.NodeID == p.NodeID })
	switch {
	case i >= 0 && e.Managers[i].Error == "" && e.Managers[i].Status.State == StateInactive:
		return FencedLeft
	case p.Replaced():
		return FencedReplaced
	case confirmed:
		return FencedConfirmed
	case p.holdable(e.Contents.NodeID):
		return FencedAgent
	case i >= 0 && e.Managers[i].Error == "":
		return FencedReached
	case i >= 0 && e.Managers[i].Stopped:
		return FencedStopped
	}
	return ""
}

// What happens to managers that come back after their node objects were removed. Tested
// on Docker 20.10.24 with a majority of two behind a partition that healed, and with one
// of them alone.
const (
	returnsToNothing = "it has no log, so it cannot affect the swarm"
	returnsAsJoiner  = "it leaves the old swarm and joins as a new member"
	returnsNamed     = "the recovered swarm rejects it until the recovery makes it leave the old swarm and rejoin"
	returnsHeld      = "its agent keeps it stopped until the recovery makes it leave the old swarm and rejoin"
	returnsReleased  = "its agent keeps it stopped until you run `swarmdr recover unfence` on that host. After that, "
	returnsRejected  = "the recovered swarm rejects it, and alone it finds no leader. If a majority of the old managers returns," +
		" they form a second swarm (split brain) whose writes never reach this one. A worker that reconnects" +
		" may end up in either swarm, which replaces its containers." +
		" Keep the old manager switched off, or run `docker swarm leave --force` on it."
	returnsDuplicate     = "it has the same node ID as the recovered manager. Never start it with its old swarm directory."
	returnsDuplicateHeld = "its agent keeps it stopped, because it has the same node ID as the recovered manager." +
		" Rename its old swarm directory before you run `swarmdr recover unfence` on that host."
)

func describeReturn(by FencedBy, named bool) string {
	switch {
	case by == FencedLeft:
		return returnsToNothing
	case by == FencedReached:
		return returnsAsJoiner
	case by == FencedAgent && named:
		return returnsHeld
	case by == FencedAgent:
		return returnsReleased + returnsRejected
	case named:
		return returnsNamed
	}
	return returnsRejected
}

// describeKeptReturn describes the return of a manager whose node object stays.
func describeKeptReturn(by FencedBy) string {
	if by == FencedAgent {
		return "its agent keeps it stopped until the recovery starts it. It then discards its log and rejoins under its old node ID."
	}
	return "once it reaches the recovered swarm, it discards its log and rejoins under its old node ID, even before its step in this plan"
}

// describeDuplicateReturn describes the return of the manager that a snapshot was taken from, if
// another host replaces it.
func describeDuplicateReturn(by FencedBy) string {
	if by == FencedAgent {
		return returnsDuplicateHeld
	}
	return returnsDuplicate
}

// Unfenced returns the unreachable managers that are not known to be fenced.
func (p *Plan) Unfenced() []string {
	var names []string
	for _, f := range p.Fences {
		if f.By == "" {
			names = append(names, f.Name)
		}
	}
	return names
}

// serving returns the managers whose dockerd processes or agents report a leader. The swarm then is
// still running but unreachable from this host.
func (e *Evidence) serving() []string {
	var names []string
	for _, m := range e.Managers {
		if m.Leads {
			names = append(names, m.Name)
		}
	}
	for _, p := range e.Elsewhere() {
		if p.Agent != nil && p.Agent.Leads && !slices.Contains(names, p.Hostname) {
			names = append(names, p.Hostname)
		}
	}
	return names
}
