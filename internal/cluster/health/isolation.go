package health

import (
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
)

// Reach counts the managers as this one sees them.
func (q Quorum) Reach() replacement.Reach {
	reach := replacement.Reach{Voters: q.Voters}
	for _, m := range q.Managers {
		switch {
		case m.Self:
		case m.Reach == quorum.Reachable.String():
			reach.Reachable++
		case m.Reach == quorum.Unreachable.String():
			reach.Unreachable++
		}
	}
	return reach
}

// MayBeCutOff reports whether the unreachable managers had a quorum without this one, or this one runs and they are a majority.
func (r *Report) MayBeCutOff() bool {
	reach := r.Quorum.Reach()
	if r.Partition != nil {
		return reach.IsIsolated()
	}
	runs := slices.ContainsFunc(r.Quorum.Managers, func(m Member) bool { return m.Self && m.Reach == quorum.Reachable.String() })
	return runs && reach.Unreachable >= quorum.Majority(reach.Voters)
}

// OthersMayHaveQuorum reports whether this manager sees no quorum or no leader, but cannot know that of the others.
func (r *Report) OthersMayHaveQuorum() bool {
	q := r.Quorum
	isDown := slices.ContainsFunc(q.Managers, func(m Member) bool { return m.Self && m.Reach != quorum.Reachable.String() })
	isOutage := slices.ContainsFunc(q.Findings, func(f quorum.Finding) bool { return quorum.IsOutage(f.Code) })
	return r.MayBeCutOff() || (isOutage && isDown && q.Voters > q.Majority)
}
