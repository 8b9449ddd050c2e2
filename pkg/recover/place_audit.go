package recover

import (
	"context"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// audit has the last word on the data. It stores its problems together with those that the check of the services has found, in
// place of the earlier ones that isOld selects, so that no interruption leaves a journal without either.
func (p *placer) audit(ctx context.Context, end outcome, isOld func(Problem) bool, found []Problem) error {
	isOutdated := func(old Problem) bool { return isOld(old) || old.Kind == problemNotVerified }
	if p.o.Gather.Data == nil {
		return p.replaceProblems(ctx, isOutdated, found...)
	}
	result, err := p.o.Gather.Data.Audit(ctx, p.journal)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err != nil {
		found = append(found, Problem{
			Kind: problemNotVerified, Node: p.plan().Evidence.Hostname,
			Reason: fmt.Sprintf("The data of the services is not verified: %v.", err), Remedy: "Correct the cause, and repeat this command.",
		})
	}
	found = append(found, end.openProblems(result.Open(), found)...)
	p.journal.Audit = &result
	p.journal.Problems = append(slices.DeleteFunc(p.journal.Problems, isOutdated), found...)
	return p.journal.save()
}

// openProblems leaves out the mounts whose service is held or has a failed step, because the remedy for that supplies the data.
func (o outcome) openProblems(open []workload.AuditedMount, others []Problem) (problems []Problem) {
	fates := o.plan.Fates()
	for _, m := range open {
		if o.isExplained(m.Service, fates) || (hasProblem(others, m.Service) && o.awaitsData(m.Service)) {
			continue
		}
		reason := fmt.Sprintf("Its %s on %s is not verified. It %s.", m.Data, m.Hostname, m.Reason)
		if i := slices.IndexFunc(problems, func(p Problem) bool { return p.Service == m.Service && p.Remedy == m.Remedy }); i >= 0 {
			problems[i].Reason += " " + reason
		} else {
			problems = append(problems, Problem{Kind: problemNotVerified, Service: m.Service, Reason: reason, Remedy: m.Remedy})
		}
	}
	return problems
}

func (o outcome) awaitsData(service string) bool {
	return o.model != nil && slices.ContainsFunc(slices.Concat(o.model.Held(), o.model.EndedHolds()), func(h workload.Held) bool {
		return h.Name == service && len(h.Awaited) > 0
	})
}
