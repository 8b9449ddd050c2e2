package recover

import (
	"fmt"
	"slices"
	"strings"
)

func steps(p *Plan, e *Evidence, o PlanOptions) []Step {
	all := append(p.holdSteps(), []Step{
		{Kind: StepStop, Text: "stop dockerd on " + e.Hostname},
		{Kind: StepPrepare, Text: describePrepare(p, e)},
		{Kind: StepSwap, Text: "set the old directory aside, complete, and put the copy in its place by one rename"},
		{Kind: StepStart, Text: "start dockerd on " + e.Hostname},
		{Kind: StepRevive, Text: describeRevive(p, e)},
		{Kind: StepCompare, Text: "compare every object with the log"},
	}...)
	return append(all, finalSteps(p, o)...)
}

// finalSteps returns the steps that complete a swarm after its first manager runs.
//
// The node objects of silent managers are removed first. Then a manager that comes back
// with its old log is not let in. It also cannot tell other old managers that they were
// removed, which would make them delete their logs. The exceptions are the managers that
// keep their node IDs, whose logs the recovery deletes anyway.
func finalSteps(p *Plan, o PlanOptions) []Step {
	e := &p.Evidence
	var all []Step
	// The peers that answer, a minority, notice the recovery and come back by themselves.
	dead := slices.DeleteFunc(slices.Clone(e.Peers), func(p Peer) bool { return p.Alive })
	if len(dead) > 0 {
		all = append(all, Step{Kind: StepRemoveStale, Text: p.describeRemoval(dead)})
	}
	for _, m := range e.Managers {
		all = append(all, Step{StepRejoin, m.Name, describeRejoin(m)})
	}
	for _, name := range p.promote {
		all = append(all, Step{StepPromote, name, fmt.Sprintf("promote %s once it has found the new managers, wait until Reachable", name)})
	}
	for _, w := range e.Demoted {
		all = append(all, Step{StepSettle, w.NodeID, fmt.Sprintf("%s was demoted just before and still holds a manager's certificate: let it come back as one, and demote it then", w.Hostname)})
	}
	all = append(all, Step{Kind: StepVerify, Text: "prove: every manager Reachable, unlock key and autolock as before, a write accepted"})
	if o.ProveFailover {
		all = append(all, Step{Kind: StepFailover, Text: "stop the leader, wait until another one leads, start it again"})
	}
	if o.Rebalance {
		all = append(all, Step{Kind: StepRebalance, Text: "update the services whose tasks pile up on few nodes, one at a time"})
	}
	return all
}

func (p *Plan) describeRemoval(dead []Peer) string {
	removed := slices.DeleteFunc(slices.Clone(dead), func(peer Peer) bool { return p.keeps(peer.NodeID) })
	if len(removed) == 0 {
		return "keep the node objects of the managers that rejoin: " + strings.Join(p.Evidence.namesOf(dead), ", ")
	}
	return "remove the node objects of the managers that are silent: " + strings.Join(p.Evidence.namesOf(removed), ", ")
}

func describeRejoin(m Manager) string {
	if m.NodeID == "" {
		return fmt.Sprintf("join %s as a new manager: wait for its dockerd at %s, join, wait until Reachable and caught up", m.Name, m.Host)
	}
	return fmt.Sprintf("join %s again: wait for its dockerd at %s, let it leave the lost swarm, join, wait until Reachable and caught up", m.Name, m.Host)
}

func describePrepare(p *Plan, e *Evidence) string {
	keep := "keep the whole log"
	if p.DiscardTail {
		keep = fmt.Sprintf("drop the %d entries of the tail", len(e.Tail))
	}
	keep += describeRepair(e)
	if p.Method == Rebuild {
		return fmt.Sprintf("in a copy: %s, write a fresh raft log with %s at %s as the only member", keep, e.Hostname, p.Address)
	}
	if e.Contents.Autolock {
		return "in a copy: " + keep + ", write the node key without the unlock key (the engine locks it again)"
	}
	return "in a copy: " + keep
}

func describeRevive(p *Plan, e *Evidence) string {
	switch {
	case p.Method == ForceNewCluster && e.Contents.Autolock:
		return "force a new cluster with autolock on"
	case p.Method == ForceNewCluster:
		return "force a new cluster"
	case e.Contents.Autolock:
		return "unlock it, and wait until it leads"
	}
	return "wait until it leads"
}

func (e *Evidence) isNamed(nodeID string) bool {
	return slices.ContainsFunc(e.Managers, func(m Manager) bool { return m.NodeID == nodeID })
}
