package recover

import (
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// outcome is the state of the services at the end of a run.
type outcome struct {
	plan  *Plan
	model *workload.Model
	short []workload.Shortfall
	// failed are the problems that earlier steps have left.
	failed []Problem
	// unsettled are the IDs of the nodes whose tasks may still move.
	unsettled []string
}

// verdict compares the outcome with the plan, and does no I/O. It returns at most one problem for each service, and none
// for the consequences of a failed step. release has the IDs of the held services that no longer need their hold.
func (o outcome) verdict() (problems []Problem, release []string) {
	fates := o.plan.Fates()
	held := o.model.Held()
	needsHold := slices.DeleteFunc(slices.Clone(o.short), func(f workload.Shortfall) bool { return f.EndsHold })
	keepsHold := slices.Concat(o.failed, o.shortfallProblems(needsHold, nil), o.remainingHolds(held))
	var stillHeld []workload.Held
	for _, h := range held {
		if hasProblem(keepsHold, h.Name) {
			stillHeld = append(stillHeld, h)
		} else {
			release = append(release, h.ID)
		}
	}

	problems, short := o.absentDemoted()
	found := slices.Concat(o.endedHolds(), o.shortfallProblems(short, stillHeld), o.remainingHolds(held), o.moves(fates))
	for _, p := range found {
		if !o.isExplained(p.Service, fates) && !hasProblem(problems, p.Service) {
			problems = append(problems, p)
		}
	}
	return problems, release
}

func hasProblem(all []Problem, service string) bool {
	return slices.ContainsFunc(all, func(p Problem) bool { return p.Service == service })
}

// isExplained reports whether a failed step accounts for the state of a service. If the restore has failed as a whole,
// any service may be waiting for another one.
func (o outcome) isExplained(service string, fates workload.Fates) bool {
	return slices.ContainsFunc(o.failed, func(p Problem) bool {
		switch {
		case p.Service != "":
			return p.Service == service
		case p.Step == StepReplaceWorker:
			host, _ := find.First(o.plan.Mapping, func(h MappedHost) bool { return h.Worker && h.subject() == p.Node })
			return fates.Of(service, host.NodeID).Action == workload.Restore
		}
		return p.Step == StepRestoreData
	})
}

func (o outcome) guardOf(serviceID string) (workload.Guard, bool) {
	return find.First(o.plan.guards(), func(g workload.Guard) bool { return g.ServiceID == serviceID })
}

func (o outcome) endedHolds() (problems []Problem) {
	for _, ended := range o.model.EndedHolds() {
		if _, isGuarded := o.guardOf(ended.ID); isGuarded {
			problems = append(problems, Problem{Service: ended.Name, Reason: ended.Text, Remedy: ended.Steps.Sentences()})
		}
	}
	return problems
}

func (o outcome) shortfallProblems(short []workload.Shortfall, held []workload.Held) (problems []Problem) {
	for _, f := range short {
		reason := fmt.Sprintf("It runs %d of %s. %s", f.Running, words.Count(f.Expected, "task", "tasks"), f.Reason)
		p := Problem{Service: f.Service, Reason: reason, Remedy: f.Remedy}
		b, isRestored := find.First(o.plan.Services.Restores, func(b DataBackup) bool { return b.Service == f.Service && b.Restored })
		if isRestored && b.FailingRemedy != "" && o.model.FailuresOn(f.Service, "").Exist() {
			p.Remedy += " Its data was restored. " + b.FailingRemedy + "."
		}
		if h, isHeld := find.First(held, func(h workload.Held) bool { return h.ID == f.ServiceID }); isHeld && h.Steps.Sentences() != p.Remedy {
			p.Remedy += " The service is held. " + h.Text + " " + h.Steps.Sentences()
		}
		problems = append(problems, p)
	}
	return problems
}

func (o outcome) remainingHolds(held []workload.Held) (problems []Problem) {
	for _, h := range held {
		g, isGuarded := o.guardOf(h.ID)
		mayMove := slices.ContainsFunc(g.Homes(), func(home workload.Home) bool { return slices.Contains(o.unsettled, home.NodeID) })
		if len(h.Awaited) > 0 || !isGuarded || mayMove {
			problems = append(problems, Problem{Service: h.Name, Reason: h.Text, Remedy: h.Steps.Sentences()})
		}
	}
	return problems
}

// moves reports the moved services without a backup. The audit reports the others.
func (o outcome) moves(fates workload.Fates) (problems []Problem) {
	for _, b := range o.plan.Services.Moved {
		isRestored := o.model.Policy().Runs.RestoredAt(b.Service, b.NodeID).After(b.Started)
		if b.Name != "" || b.Unreadable || isRestored || !o.model.HasService(b.Service) {
			continue
		}
		f := fates.Of(b.Service, b.NodeID)
		problems = append(problems, Problem{
			Service: b.Service,
			Reason:  workload.DescribeMove(f.Home.Hostname, f.MovedFrom),
			Remedy:  fmt.Sprintf("Keep the disk of %s, which may have the only copy. If the service has a backup, run %s.", f.MovedFrom, o.model.LocalRestore(b.Service)),
		})
	}
	return problems
}
