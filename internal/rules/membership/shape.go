package membership

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/words"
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

// safeToAdd reports whether the quorum survives if one more voter is added and never starts.
func safeToAdd(voters, alive int) bool { return alive >= quorum.Majority(voters+1) }

// reshape returns the next change of the voters.
func (d *decider) reshape() Decision {
	unreachable := d.filter(func(n Node) bool { return n.Voter && !n.alive() })
	have := len(d.voters)
	switch {
	case have < d.Managers && safeToAdd(have, len(d.alive)):
		grow := d.grow(d.eligibleSpares(), fmt.Sprintf("there %s %d of %d managers", words.Plural(have, "is", "are"), have, d.Managers))
		return d.unlessDemoted(d.whenSteady(d.whenStable(grow)))
	case len(unreachable) > 0:
		return d.replace(slices.MaxFunc(unreachable, func(a, b Node) int { return cmp.Compare(a.UnreachableFor, b.UnreachableFor) }))
	case have < d.Managers:
		return d.adviseSecond()
	case have > d.Managers:
		return d.unlessAdded(d.whenSteady(d.shrink()))
	}
	return d.unlessAdded(d.unlessDemoted(d.balance()))
}

// whenSteady gives operators time to finish their own changes to the managers.
func (d *decider) whenSteady(next Decision) Decision {
	if d.now.Sub(d.Journal.Unfinished) < unfinishedTimeout {
		return next
	}
	return d.notBefore(next, d.now.Add(d.ReplaceAfter-d.Steady), "the managers must stay unchanged for the time in autopilot.replace_after")
}

const cooldownText = "the cooldown after the last replacement has not expired"

// replace demotes a lost manager before a spare is promoted. In the reverse order, two running
// managers of three would need the new manager for their quorum.
func (d *decider) replace(lost Node) Decision {
	next := step(Demote, lost.ID, "demote %s, which is unreachable", lost.Name())
	if lost.Displaced {
		next.Step.Text = fmt.Sprintf("demote the old node %s of %s, as another node answers at its address", lost.ID, lost.Name())
	}
	roles := []workload.Change{workload.SetRole(lost.ID, false)}
	lead := time.Duration(0)
	if len(d.voters) <= d.Managers { // without a spare it is better to wait for the manager
		grow := d.grow(d.eligibleSpares(), "")
		switch {
		case !grow.Due():
			next = grow
		case grow.Step.Kind == Restart:
			next = grow
			lead = min(restartLead, d.ReplaceAfter/2)
		default:
			roles = append(roles, workload.SetRole(grow.Step.NodeID, true))
		}
	}
	if next.Due() && next.Step.Kind == Demote { // such a service is down already
		next = d.accept(next, d.services().Unmatched(roles...), "Remove the node.role constraint, as "+lost.Name()+" can return only as a worker")
		if !lost.Down && !d.impact(lost, roles[0]).IsZero() { // an election hides that its node is ready
			next.Wait = lost.Name() + " is unreachable, but its tasks may still be running"
		}
	}
	if next.Due() && !d.hasWitnesses() {
		next.Wait = "the agents of a majority of the managers must confirm that " + lost.Name() + " is unreachable"
	}
	timeout := d.ReplaceAfter
	why := lost.Name() + " may still return"
	if d.inMaintenance(lost) {
		timeout, lead, why = max(timeout, maintenanceTimeout), 0, lost.Name()+" is drained for maintenance"
	}
	next = d.notBefore(next, d.now.Add(timeout-lost.UnreachableFor-lead), why)
	if _, begun := d.Journal.FindReplaced(lost.ID); begun {
		return next
	}
	return d.notBefore(next, d.Journal.LastReplacement.Add(d.Cooldown-lead), cooldownText)
}

// grow returns the next step that makes the best of some eligible spares a manager.
//
// Running tasks do not need the quorum, so the margin does not justify stopping a service permanently.
// It does justify the seconds that a restart takes.
func (d *decider) grow(spares []Node, why string) Decision {
	evicted, _ := d.Journal.count(func(e Event) bool {
		return e.Kind == Evict && e.Outcome == Done && !e.Acknowledged && d.now.Sub(e.At) < time.Hour
	})
	switch unsafe := d.refuseJoin(); {
	case unsafe.Stuck:
		return unsafe
	case evicted >= maxEvictions:
		return stuck("%d promotions failed within an hour", evicted).fix(remedy.Say("Look for the cause in the logs of dockerd, then run %s", resume))
	case len(spares) == 0:
		return stuck("no worker with the label %s is eligible to become a manager", d.Spares)
	}
	spare := d.bestSpare(spares)
	name := spare.Name()
	switch {
	case d.isSettling(spare.Node):
		return wait("the spare %s is still catching up with the leader", name)
	case !spare.promotion.IsZero():
		return d.refuse("the spare "+name+" is promoted", spare.promotion, "Add another spare, or remove the node.role constraint")
	case spare.isHarmful():
		return d.refuse("dockerd restarts on the spare "+name+", as it must before a promotion", separation(spare.restart), "Add another spare, or "+pinRemedy)
	case d.needsRestart(spare.Node):
		next := step(Restart, spare.ID, "restart dockerd on the spare %s, which joined through a manager that is gone", name)
		return d.accept(next, spare.restart, "That lasts until dockerd is back")
	}
	return step(Promote, spare.ID, "promote %s, as %s", spare.Name(), why)
}

// refuseJoin is idle if each running manager could send the raft snapshot to a new one.
func (d *decider) refuseJoin() Decision {
	var leaders []quorum.Voter
	for _, n := range d.alive {
		leaders = append(leaders, quorum.Voter{Hostname: n.Name(), Engine: n.Engine})
	}
	if fault := quorum.JoinFault(leaders, d.SnapshotBytes); fault != "" && !d.PatchedEngine {
		return stuck("a promotion could break the quorum, because %s", fault).fix(remedy.Say(quorum.JoinRemedy))
	}
	return Decision{}
}

// adviseSecond leaves the second manager to an operator: no order of steps makes it safe.
func (d *decider) adviseSecond() Decision {
	if unsafe := d.refuseJoin(); unsafe.Stuck {
		return unsafe
	}
	name := "NAME"
	var warning remedy.Remedy
	if spares := d.eligibleSpares(); len(spares) > 0 {
		spare := d.bestSpare(spares)
		name = spare.Name()
		if !spare.promotion.IsZero() {
			warning = remedy.Say("Remove the node.role constraint first, or %s", d.explain(spare.promotion))
		}
	}
	return stuck("the quorum is lost if a second manager fails to start").
		fix(remedy.Say("Make a backup, then run %s", remedy.Cmd("docker node promote", name)).And(warning))
}

// shrink retires one manager at a time, with the cooldown between.
func (d *decider) shrink() Decision {
	followers := d.filter(func(n Node) bool { return n.Voter && !n.Leader })
	next := d.whenStable(d.retire(followers, fmt.Sprintf("there are %d managers instead of %d", len(d.voters), d.Managers)))
	// A step that is not recorded as done may still have taken effect.
	_, e := d.Journal.count(func(e Event) bool { return e.Kind == Retire && e.Voters > len(d.voters) })
	return d.notBefore(next, e.At.Add(d.Cooldown), "the cooldown after the last retirement has not expired")
}

// retire makes one of the followers a spare, if that and the earlier changes affect no service. It
// prefers a follower that was absent recently, then one that leaves the fewest zones on which the
// quorum depends, then the fullest zone, then one that is drained or labelled as a spare.
func (d *decider) retire(followers []Node, why string, earlier ...workload.Change) Decision {
	slices.SortStableFunc(followers, func(a, b Node) int {
		return -cmp.Or(
			compareBool(d.wasAbsent(a), d.wasAbsent(b)),
			compareBool(d.wasAbsent(a) && !d.isStable(a), d.wasAbsent(b) && !d.isStable(b)),
			cmp.Compare(d.fatalZones(b), d.fatalZones(a)),
			cmp.Compare(d.crowding(a), d.crowding(b)),
			compareBool(a.drained(), b.drained()),
			compareBool(d.HasSpareLabel(a), d.HasSpareLabel(b)),
		)
	})
	var refusal Decision
	for _, n := range followers {
		next := step(Retire, n.ID, "make %s a spare, as %s", n.Name(), why)
		impact := d.markSpare(next.Step, n, func(labels workload.Change) workload.Impact {
			return d.impact(n, append([]workload.Change{workload.SetRole(n.ID, false), labels}, earlier...)...)
		})
		if impact.IsZero() {
			return next
		}
		if refusal.Idle() {
			refusal = d.refuse(n.Name()+" is demoted because "+why, impact, "Remove the node.role constraint")
		}
	}
	return refusal
}

// balance adds a manager in a zone that has two fewer managers than another. shrink does the rest.
func (d *decider) balance() Decision {
	spares := slices.DeleteFunc(d.eligibleSpares(), d.wasAbsent)
	if len(spares) == 0 || slices.ContainsFunc(d.voters, func(n Node) bool { return d.zone(n) == "" }) {
		return Decision{}
	}
	spare := slices.MinFunc(spares, func(a, b Node) int {
		return cmp.Or(compareBool(d.restartFails(a), d.restartFails(b)), cmp.Compare(d.crowding(a), d.crowding(b)))
	})
	full := slices.MaxFunc(d.voters, func(a, b Node) int { return cmp.Compare(d.crowding(a), d.crowding(b)) })
	if d.crowding(full)-d.crowding(spare) < 2 {
		return Decision{}
	}
	spares = slices.DeleteFunc(spares, func(n Node) bool { return d.zone(n) == "" || d.crowding(n) != d.crowding(spare) })
	return d.notBefore(d.whenSteady(d.whenStable(d.swap(spares, full))), d.Journal.LastReplacement.Add(d.Cooldown), cooldownText)
}

// swap begins to replace a manager with a spare. The manager's zone is as crowded as the zone of full.
// Balancing zones justifies no impact on services. If no such manager could retire, shrink would undo
// the promotion.
func (d *decider) swap(spares []Node, full Node) Decision {
	spare := d.bestSpare(spares)
	why := fmt.Sprintf("zone %s has %d managers and zone %s has %d", d.zone(full), d.crowding(full), d.zone(spare.Node), d.crowding(spare.Node))
	next := d.grow(spares, why)
	if !next.Due() {
		return next
	}
	if !spare.restart.IsZero() {
		return d.refuse("dockerd restarts on the spare "+spare.Name()+" because "+why, spare.restart, "Restart it at a convenient time")
	}
	crowded := d.filter(func(n Node) bool { return n.Voter && !n.Leader && d.crowding(n) == d.crowding(full) })
	if retire := d.retire(crowded, why, workload.SetRole(spare.ID, true)); retire.Stuck {
		return retire
	}
	return next
}

func (d *decider) zone(n Node) string { return n.Labels[d.ZoneLabel] }

// crowding counts the running voters in a node's zone. A node without a zone label may share a zone
// with any voter.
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
