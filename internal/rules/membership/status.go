package membership

import (
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// Runbook is the name of the runbook about the autopilot's steps.
const Runbook = "manager-replaced"

// attentionTime is how long a step that concerns services is a warning.
const attentionTime = time.Hour

// Status has the autopilot's view, its next step and its past steps. Names and errors in it come from
// other hosts: sanitize them before you print them.
type Status struct {
	At       time.Time `json:"at"`
	Policy   Policy    `json:"policy"`
	Next     string    `json:"next"` // Decision as a sentence
	Decision Decision  `json:"decision"`
	Members  []Member  `json:"members"`
	Journal  Journal   `json:"journal"`
	// Findings go into the verdict on the quorum.
	Findings []quorum.Finding `json:"findings"`
}

// The roles of a Member.
const (
	RoleManager  = "manager"
	RoleSpare    = "spare"
	RoleReplaced = "replaced"
)

// Member is a host that matters to the autopilot.
type Member struct {
	Hostname string `json:"hostname"`
	NodeID   string `json:"node_id"`
	Role     string `json:"role"`
	Zone     string `json:"zone,omitempty"`
	// Eligible means that a manager is alive, or that a spare may be promoted.
	Eligible bool   `json:"fit"`
	State    string `json:"state"`
}

// Describe returns the decision and the facts that it is based on.
func Describe(v View, p Policy, now time.Time) *Status {
	d := newDecider(v, p, now)
	next := d.decide()
	s := &Status{At: now, Policy: p, Next: sanitize.Text(next.String()), Decision: next, Journal: v.Journal, Members: []Member{}, Findings: []quorum.Finding{}}
	for _, n := range d.voters {
		s.addMember(n.Host, RoleManager, n.alive(), n.state())
	}
	for _, n := range d.spares() {
		s.addSpare(d, n)
	}
	for _, r := range v.Journal.Replaced {
		s.addReplaced(d, r)
	}
	switch {
	case next.Stuck:
		s.askForHelp(next.trouble())
	case next.Due() && !p.Act:
		s.addStep("the autopilot advises", next.Step.Text)
	case len(d.voters) > 0 && len(d.spares()) == 0:
		s.addFinding(quorum.StatusWarning, quorum.CodeSpare, "", "the autopilot has no spare: no worker has the label %s", p.Spares)
	}
	for _, t := range slices.Concat(d.disagreements(), d.failing, []trouble{d.overdue(next)}) {
		if t.problem != "" {
			s.askForHelp(t)
		}
	}
	s.addServiceFindings(d)
	return s
}

// addServiceFindings adds the chores that wait because of services, and the recent steps that
// concern services.
func (s *Status) addServiceFindings(d *decider) {
	for _, why := range d.refused {
		if why.String() != s.Decision.Wait && !d.Journal.Pause.Active(d.now) {
			s.askForHelp(why)
		}
	}
	for _, e := range d.Journal.Events {
		if e.Attention && e.Outcome != Failed && d.now.Sub(e.At) < attentionTime {
			s.addStep("a step of the autopilot concerns services", e.Text)
		}
	}
}

// SetPause brings the status up to date with a pause that began or ended since it was made.
func (s *Status) SetPause(pause *Pause, now time.Time) {
	switch {
	case pause.Active(now):
		s.Decision = pause.hold(s.Decision)
	case s.Journal.Pause.Active(s.At):
		s.Decision = wait("the pause has just ended")
	}
	s.Journal.Pause, s.Next = pause, s.Decision.String()
}

// Mode returns act or advise.
func (s *Status) Mode() string { return modeName(s.Policy.Act) }

// Spares counts the spares that may be promoted, and the others.
func (s *Status) Spares() (eligible, ineligible int) {
	for _, m := range s.Members {
		switch {
		case m.Role != RoleSpare:
		case m.Eligible:
			eligible++
		default:
			ineligible++
		}
	}
	return eligible, ineligible
}

// QuorumFindings returns the findings. s may be nil.
func (s *Status) QuorumFindings() []quorum.Finding {
	if s == nil {
		return nil
	}
	return s.Findings
}

func (n Node) state() string {
	switch {
	case n.Displaced:
		return "dead: another node answers at its address"
	case n.UnreachableFor > 0:
		return "away for " + n.UnreachableFor.Round(time.Second).String()
	case n.Leader:
		return "leader"
	case n.Reachable:
		return "reachable"
	}
	return "unreachable"
}

func (s *Status) addSpare(d *decider, n Node) {
	reason := d.ineligibility(n)
	switch {
	case reason.problem != "":
		s.addMember(n.Host, RoleSpare, false, reason.String())
		s.addFinding(quorum.StatusWarning, quorum.CodeSpare, n.Name(), "the spare %s cannot become a manager: %s", n.Name(), reason.problem).Fix(reason.steps)
	case d.needsRestart(n):
		s.addMember(n.Host, RoleSpare, true, "fit after a restart of its dockerd")
	case n.Agent.JoinAddr != "":
		s.addMember(n.Host, RoleSpare, true, "fit; its dockerd needs a restart if "+n.Agent.JoinAddr+" is lost")
	default:
		s.addMember(n.Host, RoleSpare, true, "fit")
	}
}

func (s *Status) addReplaced(d *decider, r Replaced) {
	byHand := remedy.Say("run %s there unless %s still works there, then the command that %s prints here",
		remedy.Cmd("docker swarm leave --force"), remedy.Cmd("docker node ls"), remedy.Cmd("docker swarm join-token worker"))
	old, listed := d.Node(r.ID)
	if old.Voter {
		return
	}
	back, answers := d.Returned[r.ID]
	failed, e := d.failures(Rejoin, r.ID)
	state := "back"
	switch {
	case listed && d.model != nil && d.followReplaced(r).Stuck: // the host would lose its node ID by leaving
		state = "its node is kept for a service"
	case !answers: // a locked manager does not answer either
		state = "away"
		s.addFinding(quorum.StatusOK, quorum.CodeReplaced, r.Name(), "%s was replaced", r.Name()).
			Fix(remedy.Say("If it comes back without an agent, or without the unlock key that it had, %s", byHand))
	case back.Refuses:
		s.addFinding(quorum.StatusWarning, quorum.CodeReplaced, r.Name(), "%s was replaced and is back, but its agent refuses the managers: it has a cluster of its own, or no autopilot configured", r.Name())
	case back.Agent == nil || !back.Agent.Acts:
		s.addFinding(quorum.StatusWarning, quorum.CodeReplaced, r.Name(), "%s was replaced and is back without an agent that acts: %s", r.Name(), byHand)
	case back.Agent.Engine == "" && !back.Agent.Busy && !r.Evicted:
		s.addFinding(quorum.StatusWarning, quorum.CodeReplaced, r.Name(), "%s was replaced and is back, but its dockerd does not answer", r.Name()).
			Fix(remedy.Say("Start it, so that the host can join as a spare"))
	case failed > 0:
		s.addFinding(quorum.StatusWarning, quorum.CodeReplaced, r.Name(), "%s was replaced and is back, but does not join: %s", r.Name(), e.Error)
	}
	s.addMember(r.Host, RoleReplaced, false, state)
}

func (s *Status) addMember(h Host, role string, eligible bool, state string) {
	s.Members = append(s.Members, Member{Hostname: h.Name(), NodeID: h.ID, Role: role, Zone: h.Labels[s.Policy.ZoneLabel], Eligible: eligible, State: state})
}

func (s *Status) askForHelp(t trouble) {
	s.addFinding(quorum.StatusWarning, quorum.CodeAutopilot, "", "the autopilot needs help: %s", t.problem).Fix(t.steps)
}

// addStep takes the text of a step, which is all that the released journals have.
func (s *Status) addStep(opening, text string) {
	step, steps := remedy.FromRecord(text)
	s.addFinding(quorum.StatusWarning, quorum.CodeAutopilot, "", "%s: %s", opening, step).Fix(steps)
}

func (s *Status) addFinding(status quorum.Status, code, subject, format string, args ...any) *quorum.Finding {
	return (*quorum.Findings)(&s.Findings).AddFor(Runbook, status, code, subject, format, args...)
}
