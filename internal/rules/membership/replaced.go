package membership

import (
	"slices"
	"time"
)

// forgetAfter is how long a node certificate lasts by default. After that the agent of a
// replaced host cannot prove who it is.
const forgetAfter = 90 * 24 * time.Hour

// chores returns the steps that change no vote. Some of them may be idle.
func (d *decider) chores() []Decision {
	var all []Decision
	for _, r := range d.Journal.Replaced {
		all = append(all, d.followReplaced(r))
	}
	for _, n := range d.alive {
		if d.HasSpareLabel(n) && len(d.voters) <= d.Managers {
			all = append(all, step(Confirm, n.ID, "take the label %s off %s, which is a manager", d.Spares, n.Name()))
		}
	}
	return all
}

// followReplaced returns the next step that makes a replaced manager a spare.
func (d *decider) followReplaced(r Replaced) Decision {
	old, listed := d.Node(r.ID)
	back, joined := d.find(func(n Node) bool {
		return n.Ready && (n.ID == r.ID || n.Hostname == r.Hostname && n.IP == r.IP)
	})
	switch {
	case listed && old.Down && !old.Voter:
		return step(Remove, r.ID, "remove the node of %s, which was replaced", r.Name())
	case listed && !old.Ready:
	case joined && back.Manager:
		return step(Forget, r.ID, "stop waiting for %s, which is a manager again", r.Name())
	case joined:
		next := step(Adopt, back.ID, "make %s a spare, as it is back as a worker", r.Name())
		next.Step.Other = r.ID
		return next
	case r.canRejoin(d.Returned[r.ID].Agent):
		return step(Rejoin, r.ID, "have %s, which is back, leave and join as a worker", r.Name())
	case d.now.Sub(r.At) > forgetAfter:
		return step(Forget, r.ID, "stop waiting for %s, which did not come back", r.Name())
	}
	return Decision{}
}

// canRejoin is false while dockerd is down there: somebody may have stopped it on purpose.
// After a failed promotion it has more likely crashed.
func (r Replaced) canRejoin(agent *Report) bool {
	return agent != nil && agent.Acts && !agent.Busy && (agent.Engine != "" || r.Evicted)
}

// AnswersAs reports whether a certificate with that node id at the host's address shows
// that the host is back. After a failed promotion it may have that of any manager.
func (r Replaced) AnswersAs(nodeID string) bool {
	return nodeID != "" && (nodeID == r.ID || nodeID == r.DuplicateID || r.Evicted && slices.Contains(r.Witnesses, nodeID))
}
