package health

import (
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// findDown reports the services with backed-up data that have no task, unless another finding says why.
func (a *assessment) findDown() {
	var stopped []string
	for _, n := range a.nodes {
		stopped = append(stopped, n.Stopped...)
	}
	for _, b := range a.Services {
		hasBackup := !b.At.IsZero() || !b.SharedAt.IsZero()
		isDown := b.Requested && a.inventory.IsDown(b.Service, stopped)
		if s := a.inventory.Service(b.Service); isDown || (s != nil && s.Finished) { // the sign of a stop goes with its container
			a.Down = append(a.Down, b.Service)
		}
		if !isDown || !hasBackup || a.explainsOutage(b.Service) {
			continue
		}
		c := a.inventory.CauseOf(b.Service)
		a.warn(quorum.CodeServiceDown, b.Service, "service %s has no running task", b.Service).
			Explain(c.Reason).
			Fix(c.Remedy.Or(workload.LookAtTasks(b.Service)))
	}
}

// explainsOutage reports whether the outage of a service, its failing tasks, its hold, its image or its node are reported.
func (a *assessment) explainsOutage(service string) bool {
	if slices.ContainsFunc(a.Services, func(b DataBackup) bool { return b.Service == service && b.Remedies.Failing != nil }) {
		return true
	}
	has := func(code string) bool { return a.Findings.Has(code, service) }
	if has(quorum.CodeServiceDown) || has(quorum.CodeServiceHeld) || has(quorum.CodeImageMissing) {
		return true
	}
	homes := a.inventory.DataNodesOf(service)
	return slices.ContainsFunc(a.inventory.Model.Nodes(), func(n workload.Node) bool {
		isReported := n.Manager || n.IsAwaited || a.Findings.Has(quorum.CodeDataNode, n.Name()) // the check of the quorum reports a manager
		return !n.Ready && isReported && slices.Contains(homes, n.ID)
	})
}
