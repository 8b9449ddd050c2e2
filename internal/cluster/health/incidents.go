package health

import (
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// Incident is a finding that no other one explains, with its likely effects. Its Status is the worst of them all.
type Incident struct {
	quorum.Finding
	Effects []quorum.Finding
}

// Incidents groups findings by their root cause, and leaves out advice. The first incident decides the next step.
func (r *Report) Incidents(findings []quorum.Finding) (all []Incident) {
	findings = slices.SortedStableFunc(slices.Values(findings), quorum.CompareUrgency)
	findings = slices.DeleteFunc(findings, func(f quorum.Finding) bool { return f.Status == quorum.StatusOK })
	roots := make([]quorum.Finding, len(findings))
	for i, f := range findings {
		roots[i] = r.rootOf(f, findings)
		if roots[i].Is(f) && !slices.ContainsFunc(all, func(one Incident) bool { return one.Is(f) }) {
			all = append(all, Incident{Finding: f})
		}
	}
	for k := range all {
		one := &all[k]
		root := one.Finding
		for i, f := range findings {
			if roots[i].Is(root) && !f.Is(root) {
				one.Effects = append(one.Effects, f)
				one.Status = max(one.Status, f.Status)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b Incident) int { return quorum.CompareUrgency(a.Finding, b.Finding) })
	return all
}

func (r *Report) rootOf(f quorum.Finding, all []quorum.Finding) quorum.Finding {
	for _, cause := range all {
		if r.Explains(cause, f) {
			return r.rootOf(cause, all)
		}
	}
	return f
}

// ConditionOf returns what a manager or a worker has reported about its dockerd and its disk, or nil.
func (r *Report) ConditionOf(hostname string) *quorum.Condition {
	for _, l := range r.locals() {
		if l.Hostname == hostname {
			return &l.Condition
		}
	}
	if r.Data == nil {
		return nil
	}
	return r.Data.Workers[hostname]
}

// IsUnreachable reports whether a host is a manager that is known to be unreachable.
func (r *Report) IsUnreachable(hostname string) bool {
	return slices.ContainsFunc(r.Quorum.Managers, func(m Member) bool { return m.Hostname == hostname && m.Reach == "unreachable" })
}

// lacksOnlyRejoined reports whether the host of each unreachable manager has joined again.
func (r *Report) lacksOnlyRejoined() bool {
	return !slices.ContainsFunc(r.Quorum.Managers, func(m Member) bool { return m.Reach == "unreachable" && m.Successor == "" })
}

func (r *Report) hasDataOn(service, hostname string) bool {
	return slices.ContainsFunc(r.Data.All(), func(b DataBackup) bool { return b.Service == service && b.Hostname == hostname })
}
