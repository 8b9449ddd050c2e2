package health

import (
	"cmp"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// findDown reports the services with backed-up data that have no task, unless another finding says why.
func (a *assessment) findDown() {
	for _, b := range a.Services {
		hasBackup := !b.At.IsZero() || !b.SharedAt.IsZero()
		if !b.Requested || !hasBackup || !a.inventory.Model.IsDown(b.Service) || a.explainsOutage(b.Service) {
			continue
		}
		c := a.inventory.CauseOf(b.Service)
		problem := "service " + b.Service + " has no running task"
		if c.Reason != "" {
			problem += ". " + c.Reason
		}
		a.addOnce(quorum.CodeServiceDown, b.Service, "%s. %s", problem, cmp.Or(c.Remedy, workload.LookAtTasks(b.Service)))
	}
}

// explainsOutage reports whether the failing tasks of a service, its hold, its image or its node are reported.
func (a *assessment) explainsOutage(service string) bool {
	if slices.ContainsFunc(a.Services, func(b DataBackup) bool { return b.Service == service && b.FailingRemedy != "" }) {
		return true
	}
	if a.has(quorum.CodeServiceHeld, service) || a.has(quorum.CodeImageMissing, service) {
		return true
	}
	homes := a.inventory.DataNodesOf(service)
	return slices.ContainsFunc(a.inventory.Model.Nodes(), func(n workload.Node) bool {
		isReported := n.Manager || a.has(quorum.CodeDataNode, n.Name()) // the check of the quorum reports a manager
		return !n.Ready && isReported && slices.Contains(homes, n.ID)
	})
}
