package membership

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// maintenanceTimeout is how long a drained manager may be unreachable before it counts as lost.
const maintenanceTimeout = 24 * time.Hour

// decider holds the input of one decision.
type decider struct {
	View
	Policy
	now           time.Time
	voters, alive []Node
	// model and modelErr are the result of View.Workloads, once it was called.
	model    *workload.Model
	modelErr error
	// refused has the reasons of the chores that wait for an operator, and failing the steps
	// that keep failing.
	refused, failing []trouble
}

func newDecider(v View, p Policy, now time.Time) *decider {
	v.Nodes = slices.SortedStableFunc(slices.Values(v.Nodes), func(a, b Node) int {
		return cmp.Or(cmp.Compare(a.Hostname, b.Hostname), cmp.Compare(a.ID, b.ID))
	})
	return &decider{View: v, Policy: p, now: now, voters: v.Voters(), alive: v.filter(Node.alive)}
}

// Decide returns the next step towards the desired state, or the reason to wait. No step loses the
// quorum, even if a new manager never starts. The mode makes no difference.
func Decide(v View, p Policy, now time.Time) Decision { return newDecider(v, p, now).decide() }

func (d *decider) decide() Decision {
	if noQuorum := d.checkQuorum(); !noQuorum.Idle() {
		return noQuorum
	}
	next := d.next()
	if pause := d.Journal.Pause; pause.Active(d.now) {
		return pause.hold(next)
	}
	if work := d.otherWork(); work != "" && next.Due() {
		next.Wait = work
	}
	if d.modelErr != nil && next.Due() {
		next.Wait = "it is unknown what the step would do to the services: " + d.modelErr.Error()
		next.Stuck = true
	}
	return next
}

func (d *decider) checkQuorum() Decision {
	self, _ := d.Node(d.Self)
	_, led := d.find(func(n Node) bool { return n.Leader })
	switch {
	case d.Err != nil:
		return wait("the swarm does not answer: %s", d.Err)
	case !self.Voter: // a leader that was just restarted may list no nodes at all
		return wait("the swarm does not list this manager")
	case !led:
		return wait("the swarm has no leader")
	case len(d.alive) < quorum.Majority(len(d.voters)):
		return wait("only %d of %d managers %s confirmed to be running", len(d.alive), len(d.voters), words.Plural(len(d.alive), "is", "are"))
	}
	return Decision{}
}

// next prefers changes to the voters. While those have to wait, it handles the replaced hosts, because
// one of them may be the missing spare.
func (d *decider) next() Decision {
	if promotion := d.followPromotion(); !promotion.Idle() {
		return d.backOff(promotion)
	}
	votes := d.backOff(d.reshape())
	if doubt := d.doubt(); doubt != "" {
		return Decision{Step: votes.Step, Wait: doubt}
	}
	if votes.Due() {
		return votes
	}
	for _, chore := range d.chores() {
		if chore = d.backOff(chore); chore.Due() {
			return chore
		}
		if chore.Stuck {
			d.refused = append(d.refused, chore.trouble())
		}
	}
	if votes.Idle() && len(d.refused) > 0 {
		return stuck("%s", d.refused[0].problem).fix(d.refused[0].steps)
	}
	if votes.Idle() && len(d.OutsideGossip) > 0 {
		return wait("the change is not finished until the gossip of the overlay networks includes %s", words.List(d.OutsideGossip))
	}
	return votes
}

// doubt describes any disagreement between the leader, the port probes and the other agents on which
// managers are alive.
func (d *decider) doubt() string {
	for _, n := range d.voters {
		witness, reached := d.find(func(o Node) bool { return o.alive() && o.reaches(n) })
		switch {
		case !n.Manager:
			return n.Name() + " is being demoted"
		case n.alive() && n.Down:
			return n.Name() + " participates in raft, but its node is down"
		case n.alive():
		case n.Reachable:
			return "the leader lists " + n.Name() + " as reachable, but its port does not answer"
		case n.UnreachableFor == 0:
			return "the leader lists " + n.Name() + " as unreachable, but its port answers"
		case n.Ready:
			return n.Name() + " is unreachable, but its node is still ready"
		case reached:
			return n.Name() + " is unreachable, but " + witness.Name() + " reaches it"
		}
	}
	if n, ok := d.find(func(n Node) bool { return n.Manager && !n.Voter && !n.Down && !n.failedToJoin() }); ok {
		return n.Name() + " has the role manager, but no vote yet"
	}
	return ""
}

// failedToJoin is true for the node that a failed `docker swarm join` leaves. That node never reports
// its name, and goes down only after a change of leader. Package quorum has the finding.
func (n Node) failedToJoin() bool { return n.Hostname == "" && !n.Ready && n.Joining >= voteTimeout }

// otherWork describes an operation that must finish before any step.
func (d *decider) otherWork() string {
	switch {
	case d.Lease != "":
		return "the lease is " + d.Lease
	case d.RotatingCA:
		return "the CA is being rotated"
	}
	for _, n := range d.voters {
		switch {
		case n.Agent != nil && n.Agent.Busy:
			return "a backup or a recovery runs on " + n.Name()
		case n.Agent != nil && n.Agent.Managers != d.Managers:
			return fmt.Sprintf("autopilot.managers is %d on %s, and %d here", n.Agent.Managers, n.Name(), d.Managers)
		case d.inMaintenance(n):
			return n.Name() + " is drained for maintenance"
		}
	}
	return ""
}

// inMaintenance reports whether a voter was just drained, or is drained and unreachable. If all
// managers are drained, a drain does not indicate maintenance.
func (d *decider) inMaintenance(n Node) bool {
	if !n.drained() || allDrained(d.voters, d.Journal.promotes) {
		return false
	}
	if n.alive() {
		return n.Drained < d.ReplaceAfter
	}
	return n.UnreachableFor < maintenanceTimeout
}

// allDrained also counts a manager as drained if only its tasks kept the autopilot from draining it.
func allDrained(nodes []Node, except func(id string) bool) bool {
	return !slices.ContainsFunc(nodes, func(n Node) bool { return !n.drained() && n.Labels[undrainedLabel] != labelSet && !except(n.ID) })
}

// notBefore makes a decision wait for some time, unless it waits longer anyway.
func (d *decider) notBefore(next Decision, until time.Time, why string) Decision {
	if until.After(d.now) && until.After(next.Until) {
		if next.Stuck {
			why += ", and " + next.Wait
		}
		next.Wait = why
		next.Until = until
		next.Stuck = false
	}
	return next
}
