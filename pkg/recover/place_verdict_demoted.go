package recover

import (
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// unlockAdvice allows for a dockerd that has tried to join through a lost manager, and accepts no key until it restarts.
const unlockAdvice = "Start dockerd on that host, and run `swarmdr key unlock` if it is locked. If that fails, restart dockerd and unlock it again"

// absentDemoted returns a problem for each recently demoted node that services wait for, and the other shortfalls.
func (o outcome) absentDemoted() (problems []Problem, rest []workload.Shortfall) {
	e := &o.plan.Evidence
	rest = slices.Clone(o.short)
	if o.plan.JoinFault != "" { // these nodes must stay stopped
		return nil, rest
	}
	for _, n := range o.model.Nodes() {
		isDemoted := slices.ContainsFunc(e.Demoted, func(w Worker) bool { return w.NodeID == n.ID })
		if !isDemoted || !e.awaitsDemoted(n.ID) {
			continue
		}
		var services []string
		for _, f := range o.short {
			if o.model.WaitsForNode(f, n.ID) {
				services = append(services, f.Service)
			}
		}
		if len(services) > 0 {
			problems = append(problems, demotedProblem(n, services))
			rest = slices.DeleteFunc(rest, func(f workload.Shortfall) bool { return slices.Contains(services, f.Service) })
		}
	}
	return problems, rest
}

func demotedProblem(n workload.Node, services []string) Problem {
	next := "repeat this command"
	if n.Manager {
		next = "run `docker node demote " + n.ID + "` here, and " + next
	}
	return Problem{
		Kind:   problemDemotedDown,
		Node:   n.Name(),
		Reason: "It is down, so tasks of " + words.ListSome(services, 5) + " cannot start.",
		Remedy: fmt.Sprintf("%s. When %s has reconnected, %s. If the host is lost, repeat this command after `docker node rm --force %s`.", unlockAdvice, n.Name(), next, n.ID),
	}
}
