package membership

import (
	"fmt"
	"net" //nolint:depguard // only to parse addresses
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

const (
	// voteTimeout is how long a promoted node may take to get its vote. It needs about a
	// second, and after an election up to 25 s for its certificate (swarmkit ca/renewer.go).
	voteTimeout = time.Minute
	// minSendRate is the rate in bytes a second below which a leader stops sending its log.
	minSendRate = 2 << 20
)

// followPromotion completes a promotion, or cleans up after its failure. Nothing else happens
// meanwhile.
func (d *decider) followPromotion() Decision {
	for _, r := range d.Journal.Replaced {
		n, listed := d.Node(r.ID)
		started := n.Manager && n.alive() && d.Journal.promotes(n.ID) // since an eviction that had no effect
		if listed && r.Evicted && !started {
			return d.ifDispensable(n, step(Evict, n.ID, "remove %s, so that it can rejoin", r.Name()))
		}
	}
	if manager, worker, found := d.findDuplicateID(); found {
		name := d.Journal.beforePromotion(manager).Name()
		next := step(Separate, manager.ID, "remove %s, as %s was given its certificate, so both must rejoin", name, worker.Name())
		next.Step.Other = worker.ID
		return d.ifDispensable(manager, next)
	}
	n, found := d.find(func(n Node) bool { return n.Manager && d.Journal.promotes(n.ID) })
	if !found {
		return Decision{}
	}
	return d.awaitPromoted(n)
}

func (d *decider) awaitPromoted(n Node) Decision {
	timeout := voteTimeout
	if n.Voter {
		timeout = 2*voteTimeout + time.Duration(d.LogBytes/minSendRate)*time.Second
	}
	late := d.Promoting >= timeout
	hasLog := n.Agent != nil && n.Agent.Index >= d.Journal.Promotion.Index
	switch {
	case n.alive() && hasLog:
		return d.confirm(n)
	case n.alive() && late && n.Agent == nil:
		return stuck("it is unknown whether the new manager %s has the log, because its agent does not answer", n.Name()).fix(remedy.Say("Start that agent"))
	case !late || (n.Voter && !n.alive() && n.UnreachableFor < voteTimeout):
		return wait("%s is becoming a manager", n.Name())
	}
	return d.ifDispensable(n, step(Evict, n.ID, "remove %s, whose manager did not start", n.Name()))
}

// confirm removes the spare label from a new manager and drains it like the others, each only if no
// service is affected. It leaves a label that somebody has put back since an earlier attempt.
func (d *decider) confirm(n Node) Decision {
	next := step(Confirm, n.ID, "confirm %s as a manager", n.Name())
	s := next.Step
	s.DropLabels = d.spareLabels(n)
	if d.wasUnlabelled(n) || !d.impact(n, s.labelChange(n)).IsZero() {
		clear(s.DropLabels) // a chore reports the reason
	}
	s.Unlabel = len(s.DropLabels) > 0
	s.DropLabels[undrainedLabel] = labelSet
	if n.drained() || !allDrained(d.voters, d.Journal.promotes) {
		return next
	}
	impact := d.impact(n, workload.SetAvailability(n.ID, workload.Drain))
	if s.Drain = impact.IsZero(); s.Drain {
		s.Text += ", and drain it like the others"
		return next
	}
	s.AddLabels = map[string]string{undrainedLabel: labelSet}
	s.Attention = true
	s.Text += fmt.Sprintf(", but do not drain it like the others: %s. Drain %s when its tasks and their data have another node", d.explain(impact), n.Name())
	return next
}

// findDuplicateID finds a manager whose vote has moved to the address of a promoted worker.
//
// If the leader dies while it issues the worker's certificate, the worker may get the certificate of
// the manager that forwarded the request (swarmkit ca/forward.go). The worker then takes that
// manager's place in raft.
func (d *decider) findDuplicateID() (manager, worker Node, found bool) {
	for _, m := range d.voters {
		ip, _, _ := net.SplitHostPort(m.Addr)
		if d.Journal.beforePromotion(m).IP == ip {
			continue // an old node of the same host is not a duplicate
		}
		if w, ok := d.find(func(w Node) bool { return w.Manager && !w.Voter && !w.Ready && w.IP == ip }); ok {
			return m, w, true
		}
	}
	return Node{}, Node{}, false
}

// ifDispensable lets a step remove a node only if the others have a quorum without it, both
// before and after, and if no task is separated from its data.
func (d *decider) ifDispensable(n Node, next Decision) Decision {
	others := d.filter(func(o Node) bool { return o.alive() && o.ID != n.ID })
	if n.Voter && (n.Leader || len(others) < quorum.Majority(len(d.voters))) {
		next.Wait = "the quorum depends on the vote of " + n.Name()
		next.Stuck = true
		return next
	}
	impact := d.impact(n, workload.Stop(n.ID))
	if len(impact.Separated) > 0 {
		return d.refuse(n.Name()+" is removed after a failed promotion", separation(impact), "To let the autopilot continue, "+pinRemedy)
	}
	if pinned := d.services().Unmatched(newID(n.ID)); !pinned.IsZero() {
		return d.accept(next, pinned, unpinRemedy(d.Journal.beforePromotion(n).Name()))
	}
	return d.accept(next, impact, "That lasts until the host has joined again")
}
