package membership

import (
	"cmp"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// minAbsenceAge is the minimum time for which an absence counts as recent. The return of a site can
// leave the swarm without a leader for a minute (Docker 28.5.2).
const minAbsenceAge = 5 * time.Minute

// IsHealthy reports whether all evidence shows that a voter works, has a log, and has a link in both
// directions to the other running voters. Without its agent, its links are unknown.
func (v View) IsHealthy(n Node) bool {
	if !n.alive() || n.Down || n.Agent == nil || n.Agent.Index == 0 {
		return false
	}
	_, cut := v.find(func(o Node) bool {
		if o.ID == n.ID || !o.alive() {
			return false
		}
		return !n.reaches(o) || (o.Agent != nil && !o.reaches(n))
	})
	return !cut
}

func (n Node) reaches(other Node) bool {
	return n.Agent != nil && slices.Contains(n.Agent.Reaches, other.ID)
}

func (d *decider) isStable(n Node) bool { return n.Healthy >= d.ReplaceAfter }

// wasAbsent reports whether a voter was absent recently. It looks back far enough to span the wait between two
// retirements.
func (d *decider) wasAbsent(n Node) bool {
	return n.LastAbsent > 0 && n.LastAbsent < max(2*d.ReplaceAfter+d.Cooldown, minAbsenceAge)
}

// whenStable makes a step wait until it depends only on voters that have been healthy for
// replace_after.
//
// A promotion that leaves the majority as it is adds no dependence. A stable voter is retired
// only if the other stable ones have the margin of the wanted size.
func (d *decider) whenStable(next Decision) Decision {
	if next.Step == nil {
		return next
	}
	have := len(d.voters)
	needed := 0
	switch n, _ := d.Node(next.Step.NodeID); {
	case next.Step.Kind == Retire && d.isStable(n):
		needed = quorum.Majority(have-1) + d.Managers - quorum.Majority(d.Managers)
	case next.Step.Kind == Retire:
		needed = quorum.Majority(have - 1)
	case have%2 == 1:
		needed = quorum.Majority(have + 1)
	default:
		return next
	}
	others := d.filter(func(n Node) bool { return n.Voter && n.ID != next.Step.NodeID })
	slices.SortStableFunc(others, func(a, b Node) int { return cmp.Compare(b.Healthy, a.Healthy) })
	weakest := others[min(needed, len(others))-1]
	switch {
	case weakest.Healthy > 0:
		return d.notBefore(next, d.now.Add(d.ReplaceAfter-weakest.Healthy), weakest.Name()+" must stay healthy for the time in autopilot.replace_after")
	case weakest.Agent != nil && weakest.Agent.Index == 0:
		return Decision{Step: next.Step, Wait: "the step depends on " + weakest.Name() + ", which has no raft log"}
	case weakest.Agent == nil:
		return Decision{Step: next.Step, Wait: "the step depends on " + weakest.Name() + ", whose agent does not answer"}
	}
	return Decision{Step: next.Step, Wait: "the step depends on " + weakest.Name() + ", which does not have a link to every other manager"}
}

// hasWitnesses reports whether the agents of a majority have probed the other voters.
func (d *decider) hasWitnesses() bool {
	witnesses := d.filter(func(n Node) bool { return n.alive() && n.Agent != nil && len(n.Agent.Reaches) > 0 })
	return len(witnesses) >= quorum.Majority(len(d.voters))
}

// fatalZones counts the zones whose loss would cost the quorum after the retirement of n.
func (d *decider) fatalZones(n Node) (count int) {
	zones := map[string]int{}
	for _, other := range d.voters {
		if other.ID != n.ID && d.zone(other) != "" {
			zones[d.zone(other)]++
		}
	}
	left := len(d.voters) - 1
	for _, size := range zones {
		if left-size < quorum.Majority(left) {
			count++
		}
	}
	return count
}
