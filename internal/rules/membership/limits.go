package membership

import (
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

const (
	// A wait without an end time is overdue after replace_after, within these bounds.
	minDeadline = 3 * time.Minute
	maxDeadline = 15 * time.Minute
	// agentTimeout is how long the agent of a manager may take to restart.
	agentTimeout = time.Minute
	// A failed step is retried after minRetryDelay, then with increasing delays.
	minRetryDelay = 10 * time.Second
	maxRetryDelay = 24 * time.Hour
	// maxAttempts is how often a step may fail, or be repeated, before it is reported.
	maxAttempts = 3
)

var resume = remedy.Cmd("swarmdr autopilot resume")

// overdue returns the zero value unless a decision has outlasted its deadline.
func (d *decider) overdue(next Decision) trouble {
	deadline := min(max(d.ReplaceAfter, minDeadline), maxDeadline)
	leader, _ := d.find(func(n Node) bool { return n.Leader })
	switch {
	case next.Idle() || next.Stuck || d.Journal.Pause.Active(d.now):
	case next.Due() && d.Blocked >= deadline:
		return troublef("the step that is due has not been taken: %s", next).say("Check the agent of the leader %s, and its log", leader.Name())
	case next.Due():
	case next.Until.IsZero() && d.Blocked >= deadline:
		return troublef("it has waited too long, because %s", next.Wait).say("Fix that, or change the managers yourself")
	case d.Pending >= d.ReplaceAfter+d.Cooldown+deadline && !slices.ContainsFunc(d.voters, d.inMaintenance):
		return troublef("its wait keeps restarting, now because %s", next.Wait).say("Look for a manager or a link that keeps failing")
	}
	return trouble{}
}

// disagreements returns the managers whose agents would not decide or act like this one.
func (d *decider) disagreements() (all []trouble) {
	for _, n := range d.alive {
		a := n.Agent
		switch {
		case a == nil && n.NoAgent >= agentTimeout && n.Leader:
			all = append(all, troublef("the agent of the leader %s does not answer, so no steps are taken", n.Name()).say("Start it, with the autopilot configured"))
		case a == nil && n.NoAgent >= agentTimeout:
			all = append(all, troublef("the agent of the manager %s does not answer", n.Name()).say("Start it, with the autopilot configured"))
		case a == nil:
		case a.Index == 0 && d.Steady >= d.ReplaceAfter && !d.Journal.promotes(n.ID):
			all = append(all, troublef("the manager %s has a vote, but its agent finds no raft log", n.Name()).say("Look for the cause in the log of its dockerd"))
		case a.Managers != d.Managers:
			all = append(all, troublef("autopilot.managers is %d on %s, and %d here", a.Managers, n.Name(), d.Managers).say("Set the same number on all hosts"))
		case a.Acts != d.Act:
			all = append(all, troublef("autopilot.mode is %s on %s, and %s here", modeName(a.Acts), n.Name(), modeName(d.Act)).say("Set the same mode on all hosts"))
		}
	}
	return all
}

func modeName(acts bool) string {
	if acts {
		return "act"
	}
	return "advise"
}

// backOff delays a step that has failed before, and stops a step that keeps being repeated.
func (d *decider) backOff(next Decision) Decision {
	s := next.Step
	if s == nil {
		return next
	}
	repeated, _ := d.Journal.count(func(e Event) bool {
		return e.Outcome == Done && e.Kind == s.Kind && e.NodeID == s.NodeID && !e.Acknowledged && d.now.Sub(e.At) < time.Hour
	})
	if repeated >= maxAttempts {
		return stuck("a step was done %d times within an hour, and is due again: %s", repeated, s.Text).
			fix(remedy.Say("Find out what undoes it, then run %s", resume))
	}
	n, e := d.failures(s.Kind, s.NodeID)
	if n == 0 {
		return next
	}
	if n >= maxAttempts {
		d.failing = append(d.failing, troublef("a step keeps failing: %s: %s", s.Text, e.Error).say("Fix that, then run %s to retry at once", resume))
	}
	delay := min(minRetryDelay<<(2*min(n-1, 8)), maxRetryDelay)
	return d.notBefore(next, e.At.Add(delay), "the last attempt failed: "+e.Error)
}

// failures counts how often a step has failed since it was last done, and returns the last failure.
func (d *decider) failures(kind Kind, nodeID string) (n int, newest Event) {
	for _, e := range d.Journal.Events {
		switch {
		case e.Kind != kind || e.NodeID != nodeID:
		case e.Outcome == Done || e.Acknowledged:
			n = 0
		case e.Outcome == Failed:
			n = n + 1
			newest = e
		}
	}
	return n, newest
}

var reversalRemedy = remedy.Say("If that was intended, change autopilot.managers or the labels to match").Say("Otherwise run %s", resume)

// tookEffect is also true for a change of role whose outcome was lost, because the same write has set
// the label. After a retry, the label says nothing about the earlier attempt.
func (d *decider) tookEffect(e Event) bool {
	n, _ := d.Node(e.NodeID)
	confirmed, _ := d.Journal.count(func(c Event) bool { return c.Kind == Confirm && c.NodeID == e.NodeID && !c.At.Before(e.At) })
	retried, _ := d.Journal.count(func(r Event) bool { return r.Kind == e.Kind && r.NodeID == e.NodeID && r.At.After(e.At) })
	labelShowsIt := n.lastStepIs(e.Kind) && retried == 0
	return e.Outcome == Done || e.Applied || confirmed > 0 || labelShowsIt
}

func (e Event) changesRole() bool {
	return slices.Contains([]Kind{Demote, Promote, Retire, Evict, Separate}, e.Kind)
}

// wasDemoted reports whether somebody has undone the autopilot's promotion of n.
func (d *decider) wasDemoted(n Node) bool {
	untouched := n.lastStepIs(Promote) || n.lastStepIs(Confirm) // so a later attempt to demote it had no effect
	_, e := d.Journal.count(func(e Event) bool {
		if e.NodeID != n.ID || !e.changesRole() {
			return false
		}
		return e.Kind == Promote || !untouched || d.tookEffect(e)
	})
	return e.Kind == Promote && !e.Acknowledged && !n.Manager && d.tookEffect(e)
}

// unlessDemoted asks an operator instead of promoting any spare, if somebody has undone the last promotion.
func (d *decider) unlessDemoted(next Decision) Decision {
	_, e := d.Journal.count(Event.changesRole)
	if n, listed := d.Node(e.NodeID); !next.Idle() && listed && d.wasDemoted(n) {
		return stuck("someone has demoted %s, which the autopilot had promoted", n.Name()).fix(reversalRemedy)
	}
	return next
}

// unlessAdded asks an operator instead of repeating a retirement that somebody has undone, whatever
// steps have followed.
func (d *decider) unlessAdded(next Decision) Decision {
	if next.Idle() {
		return next
	}
	// before is the number of voters before the last retirement, 0 if the autopilot has promoted since.
	before := 0
	added := false
	retired := map[string]bool{}
	for _, e := range d.Journal.Events {
		added = added || (before > 0 && e.Voters >= before)
		switch {
		case e.Acknowledged:
		case e.Kind == Demote && retired[e.NodeID]: // it had become a manager again, and was then lost
			added = true
		case e.Kind == Promote:
			before, retired[e.NodeID] = 0, false
		case e.Kind == Retire && d.tookEffect(e):
			before, retired[e.NodeID] = e.Voters, true
		}
	}
	_, back := d.find(func(n Node) bool { return n.Manager && retired[n.ID] })
	if added || back || (before > 0 && len(d.voters) >= before) {
		return stuck("someone has added a manager after the autopilot had retired one").fix(reversalRemedy)
	}
	return next
}

// wasUnlabelled reports whether the autopilot has removed a spare label from n since n last
// became a manager.
func (d *decider) wasUnlabelled(n Node) bool {
	// The node's label shows that a step without an outcome took effect, unless an earlier step set it.
	unlabelled, earlier := false, false
	for _, e := range d.Journal.Events {
		switch {
		case e.NodeID != n.ID:
		case e.Kind == Promote || (e.changesRole() && e.Outcome != Failed):
			unlabelled, earlier = false, false
		case e.Unlabel && !e.Acknowledged:
			unlabelled = unlabelled || e.Outcome == Done || (n.lastStepIs(Confirm) && !earlier)
		case e.Kind == Confirm:
			earlier = true
		}
	}
	return unlabelled
}
