package membership

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

const (
	// restartLead is how long before a replacement a spare's dockerd is restarted, if it
	// has to be. So the restart does not add to the time without a margin.
	restartLead = time.Minute
	// unfinishedTimeout is how long a change continues without a new wait.
	unfinishedTimeout = time.Hour
	// maxEvictions within an hour stop all promotions: the fault is not with the spares.
	maxEvictions = 3
)

// safeToAdd reports whether the quorum holds if one more voter is added and never comes up.
func safeToAdd(voters, alive int) bool { return alive >= quorum.Majority(voters+1) }

// reshape returns the next change of the voters.
func (d *decider) reshape() Decision {
	away := d.filter(func(n Node) bool { return n.Voter && !n.alive() })
	switch have := len(d.voters); {
	case have < d.Managers && safeToAdd(have, len(d.alive)):
		return d.whenSteady(d.grow(fmt.Sprintf("there are %d of %d managers", have, d.Managers)))
	case len(away) > 0:
		return d.replace(slices.MaxFunc(away, func(a, b Node) int { return cmp.Compare(a.Away, b.Away) }))
	case have < d.Managers:
		return d.adviseSecond()
	case have > d.Managers:
		return d.whenSteady(d.shrink())
	}
	return d.balance()
}

// whenSteady leaves people the time to finish what they do to the managers.
func (d *decider) whenSteady(next Decision) Decision {
	if d.now.Sub(d.Journal.Unfinished) < unfinishedTimeout {
		return next
	}
	return d.notBefore(next, d.now.Add(d.ReplaceAfter-d.Steady), "the managers must stay the same for replace_after")
}

const cooldownText = "the cooldown after the last replacement lasts"

// replace takes the vote of a lost manager before a spare gets one. The other way round,
// two living managers of three would need the new one for their quorum.
func (d *decider) replace(lost Node) Decision {
	next := step(Demote, lost.ID, "demote %s, which is away", lost.Name())
	lead := time.Duration(0)
	if len(d.voters) <= d.Managers { // without a spare it is better to let it come back
		switch grow := d.grow(""); {
		case !grow.Due():
			next = grow
		case grow.Step.Kind == Restart:
			next, lead = grow, min(restartLead, d.ReplaceAfter/2)
		}
	}
	timeout, why := d.ReplaceAfter, lost.Name()+" may still come back"
	if d.inMaintenance(lost) {
		timeout, lead, why = max(timeout, maintenanceTimeout), 0, lost.Name()+" is drained for maintenance"
	}
	next = d.notBefore(next, d.now.Add(timeout-lost.Away-lead), why)
	if _, begun := d.Journal.FindReplaced(lost.ID); begun {
		return next
	}
	return d.notBefore(next, d.Journal.LastReplacement.Add(d.Cooldown-lead), cooldownText)
}

// grow returns the next step that makes the best spare a manager.
func (d *decider) grow(why string) Decision {
	evicted, _ := d.Journal.count(func(e Event) bool {
		return e.Kind == Evict && e.Outcome == Done && d.now.Sub(e.At) < time.Hour
	})
	spare, found := d.bestSpare()
	switch {
	case evicted >= maxEvictions:
		return stuck("%d promotions failed within an hour", evicted)
	case !found:
		return stuck("no worker with the label %s is fit to become a manager", d.Spares)
	case d.isSettling(spare):
		return wait("the spare %s is still catching up with the leader", spare.Name())
	case d.needsRestart(spare):
		return step(Restart, spare.ID, "restart dockerd on the spare %s, which joined through a manager that is gone", spare.Name())
	}
	return step(Promote, spare.ID, "promote %s, as %s", spare.Name(), why)
}

// adviseSecond leaves the second manager to a person: no order of steps makes it safe.
func (d *decider) adviseSecond() Decision {
	name := "NAME"
	if spare, found := d.bestSpare(); found {
		name = spare.Name()
	}
	return stuck("a second manager costs the quorum if it does not come up: make a backup, then run `docker node promote %s`", name)
}

// shrink retires a follower of the fullest zone. One that is drained or labelled as a spare
// goes first.
func (d *decider) shrink() Decision {
	n := slices.MaxFunc(d.filter(func(n Node) bool { return n.Voter && !n.Leader }), func(a, b Node) int {
		return cmp.Or(
			cmp.Compare(d.crowding(a), d.crowding(b)),
			compareBool(a.drained(), b.drained()),
			compareBool(d.HasSpareLabel(a), d.HasSpareLabel(b)),
		)
	})
	return step(Retire, n.ID, "make %s a spare, as there are %d managers instead of %d", n.Name(), len(d.voters), d.Managers)
}

// balance adds a manager in a zone that has two less than another. shrink does the rest.
func (d *decider) balance() Decision {
	spare, found := d.bestSpare()
	if !found || slices.ContainsFunc(d.voters, func(n Node) bool { return d.zone(n) == "" }) {
		return Decision{}
	}
	full := slices.MaxFunc(d.voters, func(a, b Node) int { return cmp.Compare(d.crowding(a), d.crowding(b)) })
	if d.crowding(full)-d.crowding(spare) < 2 {
		return Decision{}
	}
	next := d.grow(fmt.Sprintf("zone %s has %d managers and zone %s has %d", d.zone(full), d.crowding(full), d.zone(spare), d.crowding(spare)))
	return d.notBefore(d.whenSteady(next), d.Journal.LastReplacement.Add(d.Cooldown), cooldownText)
}

func (d *decider) zone(n Node) string { return n.Labels[d.ZoneLabel] }

// crowding counts the living voters in a node's zone. A node without a zone may be beside
// any of them.
func (d *decider) crowding(n Node) (count int) {
	for _, other := range d.alive {
		if d.zone(n) == "" || d.zone(other) == d.zone(n) {
			count++
		}
	}
	return count
}

// compareBool sorts false before true.
func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}
