package reach

import (
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// Names returns the sorted names of nodes.
func Names(nodes []Node) (names []string) {
	for _, n := range nodes {
		names = append(names, n.Name)
	}
	slices.Sort(names)
	return names
}

// Absent returns the other nodes that run, but do not take part in the swarm. Without a quorum, that is normal for a worker.
func (d Diagnosis) Absent() []Node {
	return slices.DeleteFunc(slices.Clone(d.Others), func(n Node) bool {
		lacksOnlyQuorum := n.Role == Worker && d.Quorum != Here && !n.DiskFails
		return !n.IsAbsent() || lacksOnlyQuorum
	})
}

// Explain returns what is wrong with absent nodes, and what brings them back. The problem has sentences, and no final period.
func Explain(absent ...Node) (string, remedy.Remedy) {
	var problems []string
	var all remedy.Remedy
	for len(absent) > 0 {
		first := absent[0]
		differs := func(n Node) bool {
			return n.State() != first.State() || n.Role != first.Role || n.Link != first.Link || n.port() != first.port()
		}
		problem, steps := first.explain(Names(slices.DeleteFunc(slices.Clone(absent), differs)))
		problems = append(problems, problem)
		all = all.And(steps)
		absent = slices.DeleteFunc(slices.Clone(absent), func(n Node) bool { return !differs(n) })
	}
	return strings.Join(problems, ". "), all
}

// explain describes the named nodes, which are all like n.
func (n Node) explain(names []string) (string, remedy.Remedy) {
	hosts := words.List(names)
	choose := func(one, many string) string { return words.Plural(len(names), one, many) }
	runs := hosts + choose(" runs", " run")
	const reconnects = "The nodes then reconnect by themselves, and keep their data"
	plan := remedy.Cmd("swarmdr recover plan").On("a manager")
	lookFor := func(what string) remedy.Remedy {
		return remedy.Say("Run %s, which shows %s", remedy.Cmd("swarmdr status").On(hosts), what)
	}

	switch state := n.State(); {
	case state == DiskFailed && n.Link == LinkUp:
		return runs + ", but Docker's disk fails there",
			lookFor("the error").Say("To replace a node, first stop its dockerd or switch it off, and then run %s", plan)
	case state == DiskFailed:
		return runs + ", but Docker's disk fails there", lookFor("the error").And(remedy.RunAfter("If the disk is lost", plan))
	case state == Moved:
		return runs + choose(" at a new address", " at new addresses"), remedy.Run(plan)
	case state == Stuck && n.Role == Promoted:
		return runs + ", but " + choose("has", "have") + " the manager role without a vote", remedy.Run(plan)
	case state == Stuck:
		return runs + ", but the demotion has not finished", remedy.Run(plan)
	case state == Locked:
		return runs + ", but dockerd is locked there", remedy.Run(remedy.Cmd("swarmdr key unlock").On(hosts))
	case state == Stopped:
		return runs + ", but dockerd is stopped or has failed there", lookFor("the cause and how to start dockerd")
	case state == Unexplained:
		return runs + ", but " + choose("takes", "take") + " no part in the swarm",
			lookFor("whether dockerd works there").Say("If it does, check the firewalls and the network between the nodes")
	case n.Role == Worker:
		return runs + ", but dockerd there has no connection to port " + n.port() + " of the managers",
			remedy.Say("Open that port in the firewalls, or else repair the network").Say(reconnects)
	}
	return runs + ", but the connection to " + choose("its", "their") + " port " + n.port() + " fails",
		remedy.Say("Open port %s between the managers, in both directions", n.port()).Say(reconnects)
}

func (n Node) port() string {
	_, port := n.hostAndPort()
	return port + "/tcp"
}
