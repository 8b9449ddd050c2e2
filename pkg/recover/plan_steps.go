package recover

import (
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/words"
)

const swapText = "swap in the copy and keep the old directory"

func steps(p *Plan, e *Evidence, o PlanOptions) []Step {
	all := append(p.holdSteps(), []Step{
		{Kind: StepStop, Text: "stop dockerd on " + e.Hostname},
		{Kind: StepPrepare, Text: describePrepare(p, e)},
		{Kind: StepSwap, Text: swapText},
		{Kind: StepStart, Text: "start dockerd on " + e.Hostname},
		{Kind: StepRevive, Text: describeRevive(p, e)},
		{Kind: StepCompare, Text: "compare every object with the log"},
	}...)
	return append(all, finalSteps(p, o)...)
}

// demoteStep removes the vote of n. after is the tally without that vote.
func demoteStep(name string, n Node, after tally) Step {
	return Step{StepDemote, n.ID, fmt.Sprintf("demote %s (node %s, %s), which leaves %s", name, n.ID, n.describeRole(), after.describe())}
}

func verifyRepairStep(t tally) Step {
	return Step{Kind: StepVerifyRepair, Text: "verify that the swarm accepts a write and has " + t.describe()}
}

// finalSteps returns the steps that complete a swarm after its first manager runs.
//
// The node objects of unreachable managers are removed first. Then a manager that comes back with its
// old log is rejected. It also cannot notify other old managers that they were removed, which would
// make them delete their logs. The exceptions are the managers that keep their node IDs, whose logs
// the recovery deletes anyway.
func finalSteps(p *Plan, o PlanOptions) []Step {
	e := &p.Evidence
	var all []Step
	// The peers that answer, a minority, notice the recovery and come back by themselves.
	dead := slices.DeleteFunc(slices.Clone(e.Peers), func(p Peer) bool { return p.Alive })
	if len(dead) > 0 {
		all = append(all, Step{Kind: StepRemoveStale, Text: p.describeRemoval(dead)})
	}
	for _, m := range e.Managers {
		all = append(all, Step{StepRejoin, m.Name, p.describeRejoin(m)})
	}
	for _, name := range p.promote {
		all = append(all, Step{StepPromote, name, fmt.Sprintf("promote %s once it has reconnected, and wait until it is reachable", name)})
	}
	for _, w := range e.Demoted {
		all = append(all, Step{StepSettle, w.NodeID, describeSettle(e, w)})
	}
	all = append(all, Step{Kind: StepVerify, Text: "verify that all managers are reachable, the unlock key and autolock are unchanged, and writes work"})
	if o.ProveFailover {
		all = append(all, Step{Kind: StepFailover, Text: "test a failover: stop the leader, wait for a new one, and start the old one again"})
	}
	if o.Rebalance {
		all = append(all, Step{Kind: StepRebalance, Text: "rebalance the services whose tasks are on too few nodes, one at a time"})
	}
	return all
}

func (p *Plan) describeRemoval(dead []Peer) string {
	removed := slices.DeleteFunc(slices.Clone(dead), func(peer Peer) bool { return p.keeps(peer.NodeID) })
	if len(removed) == 0 {
		return "keep the nodes of the managers that rejoin: " + strings.Join(p.Evidence.namesOf(dead), ", ")
	}
	return "remove the unreachable managers: " + strings.Join(p.Evidence.namesOf(removed), ", ")
}

func describeSettle(e *Evidence, w Worker) string {
	const why = " (it was just demoted, and may still have a manager certificate)"
	if e.awaitsDemoted(w.NodeID) {
		return "wait for " + w.Hostname + " and demote it again" + why
	}
	return "demote the old " + w.Hostname + " again if it has reconnected" + why
}

func (p *Plan) describeRejoin(m Manager) string {
	if p.JoinFault != "" {
		return fmt.Sprintf("join %s (%s) as a worker, after it has left the old swarm", m.Name, m.Host)
	}
	if m.NodeID == "" {
		return fmt.Sprintf("join %s (%s) as a new manager and wait until it has caught up", m.Name, m.Host)
	}
	return fmt.Sprintf("join %s again (%s): leave the old swarm, join, catch up", m.Name, m.Host)
}

func describePrepare(p *Plan, e *Evidence) string {
	keep := "keep the whole log"
	if p.DiscardTail {
		keep = "discard the tail (" + words.Count(len(e.Tail), "entry", "entries") + ")"
	}
	keep += describeRepair(e)
	if p.Method == Rebuild {
		return fmt.Sprintf("in a copy: %s, write a new raft log with %s at %s as the only member", keep, e.Hostname, p.Address)
	}
	if e.Contents.Autolock {
		return "in a copy: " + keep + ", decrypt the node key (dockerd encrypts it again)"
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
		return "unlock " + e.Hostname + " and wait until it is the leader"
	}
	return "wait until " + e.Hostname + " is the leader"
}

func (e *Evidence) isNamed(nodeID string) bool {
	return slices.ContainsFunc(e.Managers, func(m Manager) bool { return m.NodeID == nodeID })
}
