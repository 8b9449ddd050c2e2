package membership

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// forgetAfter is how long a node certificate lasts by default. After that the agent of a
// replaced host cannot authenticate.
const forgetAfter = 90 * 24 * time.Hour

// chores returns the steps that change no vote. Some of them may be idle.
func (d *decider) chores() []Decision {
	var all []Decision
	for _, r := range d.Journal.Replaced {
		all = append(all, d.followReplaced(r))
	}
	for _, n := range d.alive {
		if d.HasSpareLabel(n) && len(d.voters) <= d.Managers {
			all = append(all, d.unlabel(n))
		}
	}
	return all
}

func (d *decider) unlabel(n Node) Decision {
	labels := d.spareLabels(n)
	next := step(Confirm, n.ID, "take %s off %s, which is a manager", formatLabels(labels), n.Name())
	next.Step.DropLabels = labels
	next.Step.Unlabel = true
	if d.wasUnlabelled(n) {
		return stuck("someone has put %s back on the manager %s", formatLabels(labels), n.Name()).fix(remedy.Say("Stop what sets it, then run %s", resume))
	}
	if impact := d.impact(n, next.Step.labelChange(n)); !impact.IsZero() {
		return d.refuse("the manager "+n.Name()+" loses "+formatLabels(labels), impact, "Use different labels for spares and for constraints")
	}
	return next
}

// followReplaced returns the next step that makes a replaced manager a spare.
func (d *decider) followReplaced(r Replaced) Decision {
	old, listed := d.Node(r.ID)
	back, joined := d.find(r.IsBackAs)
	switch {
	case listed && old.Down && !old.Voter:
		return d.remove(r, joined)
	case listed && !old.Ready:
	case joined && back.Manager && !d.lacksLabels(r, back):
		return step(Forget, r.ID, "stop waiting for %s, which is a manager again", r.Name())
	case joined:
		return d.adopt(r, back)
	case r.canRejoin(d.Returned[r.ID].Agent):
		return d.rejoin(r)
	case d.now.Sub(r.At) > forgetAfter:
		return step(Forget, r.ID, "stop waiting for %s, which did not return", r.Name())
	}
	return Decision{}
}

// remove returns the step that removes the node of a replaced host. It refuses while a service is pinned to the
// node's ID, as the host can still return under that ID. That chance is gone once the host has joined as a new
// node.
func (d *decider) remove(r Replaced, joined bool) Decision {
	pinned := d.services().Unmatched(newID(r.ID))
	if !pinned.IsZero() && !joined {
		return d.refuse("the node of "+r.Name()+" is removed", pinned, unpinRemedy(r.Name())+", or start "+r.Name()+" and unlock it if it is locked")
	}
	next := step(Remove, r.ID, "remove the node of %s, which was replaced", r.Name())
	return d.accept(next, pinned, unpinRemedy(r.Name())+", once you have checked that the host still has the data")
}

// rejoin returns the step that makes a replaced host join as a worker. It computes the impact for a node without
// labels, because adopt restores them only afterwards.
func (d *decider) rejoin(r Replaced) Decision {
	model := d.services().WithRemoved(workload.Node{ID: r.ID, Hostname: r.Hostname, Addr: r.IP, Availability: r.Availability}, d.Self)
	if impact := separation(model.If(newID(r.ID))); !impact.IsZero() {
		return d.refuse(r.Name()+" joins again", impact, "To let it join, "+pinRemedy)
	}
	next := step(Rejoin, r.ID, "have %s, which is back, leave and join as a worker", r.Name())
	return d.accept(next, model.Unmatched(newID(r.ID)), unpinRemedy(r.Name()))
}

// adopt gives a host its old labels, and makes it a spare unless it is a manager.
func (d *decider) adopt(r Replaced, back Node) Decision {
	next := step(Adopt, back.ID, "make %s a spare, as it is back as a worker", r.Name())
	s := next.Step
	missing, unconfirmed := d.missingLabels(r, back)
	s.Other = r.ID
	s.AddLabels = missing
	restored := s.Relabel(back.Labels)
	impactOf := func(labels workload.Change) workload.Impact {
		if len(missing) > 0 && !d.keptDisk(r) { // the labels stay when somebody activates the node
			return d.impact(back, labels, workload.SetAvailability(back.ID, workload.Active))
		}
		impact := d.impact(back, labels)
		impact.Separated = slices.DeleteFunc(impact.Separated, func(a workload.Affected) bool {
			return d.keptDisk(r) && slices.Equal(a.Nodes, []string{r.ID})
		})
		return impact
	}
	var impact workload.Impact
	if back.Manager {
		s.Text, impact = "restore the labels of "+r.Name()+", which is a manager again", impactOf(s.labelChange(back))
	} else {
		impact = d.markSpare(s, back, impactOf)
		if r.Ineligible {
			s.AddLabels[ineligibleLabel] = labelSet
		}
	}
	action := r.Name() + " gets its old labels"
	byHand := "Check that the data is where the task will start, then add " + formatLabels(missing) + " to node " + back.ID + " yourself"
	if len(impact.Separated) > 0 {
		return d.refuse(action, separation(impact), byHand)
	}
	if global := d.services().GlobalData(workload.SetLabels(back.ID, restored)); len(global) > 0 && !d.keptDisk(r) {
		return stuck("if %s, the global service %s could start there without its data", action, global[0]).fix(remedy.Say("%s", byHand))
	}
	next = d.accept(next, impact, "Check the constraints on node labels")
	if len(unconfirmed) > 0 {
		s.Attention = true
		s.Text += fmt.Sprintf(". The host may have a new disk, so check its data, then run `swarmdr services release %s --on %s`",
			strings.Join(unconfirmed[:min(len(unconfirmed), maxNamed)], " "), back.ID)
	}
	return next
}

// keptDisk reports whether the host has just accepted an invitation, for which it needs its old
// certificate. A host that somebody else has joined may have been reinstalled.
func (d *decider) keptDisk(r Replaced) bool {
	invited, _ := d.Journal.count(func(e Event) bool {
		return e.Kind == Rejoin && e.NodeID == r.ID && e.Outcome != Failed && d.now.Sub(e.At) < InvitationTTL
	})
	return invited > 0
}

// IsBackAs reports whether n is a ready node of the same host.
func (r Replaced) IsBackAs(n Node) bool {
	return n.Ready && (n.ID == r.ID || (n.Hostname == r.Hostname && n.IP == r.IP))
}

// canRejoin is false while the host's dockerd is down: somebody may have stopped it on purpose. After
// a failed promotion it has more likely crashed.
func (r Replaced) canRejoin(agent *Report) bool {
	isAvailable := agent != nil && agent.Acts && !agent.Busy
	return isAvailable && (agent.Engine != "" || r.Evicted)
}

// AnswersAs reports whether a certificate with that node ID at the host's address shows that the host
// is back. After a failed promotion the host may have any manager's certificate.
func (r Replaced) AnswersAs(nodeID string) bool {
	if nodeID == "" {
		return false
	}
	isOwn := nodeID == r.ID || nodeID == r.DuplicateID
	return isOwn || (r.Evicted && slices.Contains(r.Witnesses, nodeID))
}
