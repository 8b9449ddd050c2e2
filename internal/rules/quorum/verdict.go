package quorum

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// Verdict is the result of Judge.
type Verdict struct {
	View View

	Voters    int // raft members
	Reachable int // voters known to be reachable
	Unchecked int // voters of unknown reach
	Majority  int // reachable ones needed, Voters/2+1
	// MayFail is how many more managers you can lose, whichever they are, and still have a leader.
	// Managers that could not be checked count as failed already.
	MayFail   int
	HasQuorum bool   // a majority is known to be reachable
	Leader    string // node ID, empty if none was seen

	Status   Status
	Findings []Finding
	// Warnings are the texts of the findings, except advice and findings that Sentence covers.
	Warnings []string
	// Diagnosis lacks the evidence of the stores.
	Diagnosis reach.Diagnosis

	network network
}

// Judge evaluates a view. An empty one is StatusUnknown.
func Judge(v View) Verdict {
	d := Verdict{View: v, Voters: len(v.Voters), network: v.network()}
	for _, m := range v.Voters {
		switch m.Reach {
		case Reachable:
			d.Reachable++
		case Unknown:
			d.Unchecked++
		}
		if m.Leader {
			d.Leader = m.ID
		}
	}
	d.Majority = Majority(d.Voters)
	d.HasQuorum = (d.Voters > 0 && d.Reachable >= d.Majority) || d.leaderProvesQuorum()
	if !d.leaderless() {
		d.MayFail = d.network.margin()
	}
	d.Diagnosis = v.Diagnose(d.HasQuorum && d.Leader != "", reach.Store{})
	d.Findings = d.allFindings()
	for _, f := range d.Findings {
		if !f.IsMargin() && f.Status != StatusOK {
			d.Warnings = append(d.Warnings, f.Text)
		}
	}
	d.Status = d.status()
	return d
}

// undecided reports whether the quorum depends on voters of unknown reach.
func (d Verdict) undecided() bool {
	return d.Voters == 0 || (!d.HasQuorum && d.Reachable+d.Unchecked >= d.Majority)
}

// leaderProvesQuorum reports whether a known leader shows that there is a quorum, even if some voters timed out.
func (d Verdict) leaderProvesQuorum() bool {
	return d.View.LeaderKnown && d.Leader != "" && d.Reachable+d.Unchecked >= d.Majority
}

// leaderless reports whether no manager leads or can lead. Open ports alone are not a quorum.
func (d Verdict) leaderless() bool {
	if d.View.LeaderKnown {
		return d.Leader == ""
	}
	return d.HasQuorum && !d.network.canLead(func(*Voter) bool { return false })
}

func (d Verdict) status() Status {
	if d.undecided() {
		return StatusUnknown
	}
	worst := StatusOK
	for _, f := range d.Findings {
		worst = max(worst, f.Status)
	}
	return worst
}

func (d Verdict) allFindings() []Finding {
	f := Findings{}
	d.View.findReplacedSwarm(&f)
	d.findQuorum(&f)
	d.findVoters(&f)
	d.findZones(&f)
	for _, v := range d.View.Voters {
		d.View.findNode(&f, v)
		if v.Facts != nil {
			d.View.findLocked(&f, v)
			d.View.findHold(&f, v.name(), v.Facts.Held)
			findHost(&f, v.name(), *v.Facts)
		}
		d.View.findCertificate(&f, v)
	}
	d.View.findEngines(&f)
	d.View.findVersions(&f)
	d.View.findJoinFault(&f)
	d.View.findLag(&f)
	d.findBlocked(&f)
	d.View.findLinks(&f)
	d.View.findGossip(&f)
	d.View.findRates(&f)
	d.View.findEscrow(&f)
	d.View.findKit(&f)
	d.View.findAge(&f, "backup", CodeBackup, CodeNoBackup, d.View.backupAge())
	d.View.findAge(&f, "drill", CodeDrill, CodeNoDrill, d.View.Drill)
	d.View.findShipping(&f)
	d.View.findFork(&f)
	d.View.findConflict(&f)
	d.View.findOutdated(&f)
	f = append(f, d.View.Data...)
	d.View.findRotation(&f)
	d.View.findFailing(&f)
	return append(f, d.View.autopilotFindings()...)
}

// autopilotFindings returns the findings of the observer's autopilot. If it runs none, they come from
// one other manager, preferably the leader: all report the same problems, in words that may differ.
func (v View) autopilotFindings() []Finding {
	if v.Autopilot != nil {
		return v.Autopilot
	}
	var reported []Finding
	for i := range v.Voters {
		m := &v.Voters[i]
		if facts := m.linkFacts(); facts != nil && len(facts.Autopilot) > 0 && (reported == nil || m.Leader) {
			reported = facts.Autopilot
		}
	}
	var f Findings
	for _, r := range reported {
		r.Status = min(r.Status, StatusCritical)
		f = append(f, r.Sanitized())
	}
	return f
}

func (d Verdict) findQuorum(f *Findings) {
	switch {
	case d.undecided():
		f.Add(StatusUnknown, CodeUnknown, "", "%s", d.Sentence()).Brief = d.state()
	case !d.HasQuorum && d.View.IsSingle():
		f.AddFor("only-server", StatusCritical, CodeLost, "", "%s", d.Sentence()).Brief = d.state()
	case !d.HasQuorum:
		f.Add(StatusCritical, CodeLost, "", "%s", d.Sentence()).Brief = d.state()
	case d.leaderless() && d.View.Work != nil:
		f.AddFor("", StatusWarning, CodeNoLeader, "", "%s", d.Sentence()).Brief = d.state() // an election
	case d.leaderless():
		f.Add(StatusCritical, CodeNoLeader, "", "%s", d.Sentence()).Brief = d.state()
	case d.View.IsSingle():
	case d.MayFail == 0 && d.onlyRestarts():
		f.Add(StatusOK, CodeNoMargin, "", "%s", d.Sentence())
	case d.MayFail == 0 && d.limitedByLinks():
		f.AddFor("split-brain", StatusWarning, CodeNoMargin, "", "%s", d.Sentence())
	case d.MayFail == 0 && d.Reachable == d.Voters:
		f.AddFor("too-few-managers", StatusWarning, CodeNoMargin, "", "%s", d.Sentence())
	case d.MayFail == 0:
		f.Add(StatusWarning, CodeNoMargin, "", "%s", d.Sentence())
	}
	if w := d.View.Work; w != nil {
		f.Add(StatusOK, CodeWork, d.View.stoppedName(), "%s", w.describe(d.View.stoppedName()))
	}
}

func (d Verdict) onlyPlannedOutage() bool {
	return d.View.stoppedName() != "" && d.Reachable == d.Voters-1
}

// restarting reports whether v.Work has stopped m, or is bringing it back.
func (v View) restarting(m Voter) bool { return v.Work != nil && m.ID == v.Work.Node }

// stoppedName returns the manager that is down for v.Work, or "".
func (v View) stoppedName() string {
	for _, m := range v.Voters {
		if v.restarting(m) && m.Reach != Reachable {
			return m.name()
		}
	}
	return ""
}

func (w Work) describe(stopped string) string {
	if stopped == "" {
		return w.Text
	}
	return fmt.Sprintf("%s: %s is stopped for this operation", w.Text, stopped)
}

func (d Verdict) findVoters(f *Findings) {
	missing := StatusWarning
	if d.onlyPlannedOutage() || (d.Reachable == d.Voters && slices.ContainsFunc(d.View.Voters, d.View.restarting)) {
		missing = StatusOK
	}
	if gone := d.Voters - d.Reachable - d.Unchecked; gone > 0 && !d.View.IsSingle() {
		f.Add(missing, CodeUnreachable, "", "%s unreachable", managers(gone))
	}
	if d.Unchecked > 0 {
		f.Add(missing, CodeUnchecked, "", "%s could not be checked", managers(d.Unchecked))
	}
	switch {
	case d.Voters == 1:
		d.View.findSingle(f)
	case d.Voters > 0 && d.Voters%2 == 0:
		f.Add(StatusWarning, CodeEven, "", "%d managers tolerate no more failures than %d", d.Voters, d.Voters-1)
	}
	if d.Voters > TooManyVoters {
		f.Add(StatusWarning, CodeTooMany, "", "%d managers: more than %d slow down every write", d.Voters, TooManyVoters)
	}
	if d.HasQuorum && !d.View.LeaderKnown {
		f.Add(missing, CodeLeader, "", "the leader is unknown: %s", cmp.Or(d.View.APIFailure, "the API did not answer in time")).
			Explain("The list of voters comes from the raft log")
	}
	for _, g := range d.View.StaleNodes {
		d.View.findStaleNode(f, g)
	}
}

func (v View) findStaleNode(f *Findings, g StaleNode) {
	name := cmp.Or(g.Name, g.ID)
	recent := v.changedWithin(joinTimeout, g.Changed)
	switch {
	case recent && (g.Ready || g.Name == ""):
		f.Add(StatusOK, CodeStaleNode, name, "%s is becoming a manager", name)
	case g.Name == "":
		f.AddFor("", StatusWarning, CodeStaleNode, name, "node %s has no host name and no vote: its `docker swarm join` as a manager has not finished", g.ID).
			Fix(remedy.RunAfter("If that join failed", remedy.Cmd("docker node rm", g.ID)))
	case !g.Ready:
		f.AddFor("manager-broken", StatusWarning, CodeStaleNode, name, "%s has the manager role but is not a raft member", name).
			Fix(remedy.Say("Run %s, which rejoins or removes it", plan.On("a manager")))
	case g.Closed:
		f.Add(StatusWarning, CodeStaleNode, name, "%s has the manager role but is not a raft member, because the other managers cannot reach its port 2377", name)
	default:
		f.Add(StatusWarning, CodeStaleNode, name, "%s has the manager role but is not a raft member", name)
	}
}
