package quorum

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

func (v View) findNode(f *Findings, m Voter) {
	name := m.name()
	if other, swapped := v.swappedWith(m); swapped {
		if m.ID < other.ID {
			f.AddFor("new-addresses", StatusWarning, CodeStale, name, "%s and %s answer at each other's addresses", name, other.name()).
				Fix(remedy.Say("Give each manager its original address, so that both votes count again"))
		}
	} else if m.Successor != "" {
		f.AddFor("manager-broken", StatusWarning, CodeStale, name, "%s has joined again as a new node, and its old entry still has a vote", name).
			Fix(remedy.Run(plan.On("a manager")))
	} else if m.UnexpectedNode != "" {
		f.Add(StatusWarning, CodeStale, name, "%s cannot vote, because node %s answers at its address", name, m.UnexpectedNode).
			Fix(remedy.Say("Remove the stale voter %s", name))
	}
	if m.lostSession() && !v.returning(&m) {
		f.Add(StatusWarning, CodeOneWay, name, "Docker lists %s as down although it participates in raft", name).
			Fix(remedy.Say("Check that it can reach port 2377 of the leader%s", v.leaderSuffix())).
			Fix(remedy.Say("If it can, restart its dockerd when %s succeeds there", safeToStop))
	}
	v.findTasks(f, m)
	v.findAgent(f, m)
	if m.Facts != nil && m.Facts.PageError != "" {
		f.Add(StatusWarning, CodePage, name, "the status page of %s is unavailable: %s", name, m.Facts.PageError).
			Explain("Backups continue").
			Fix(remedy.Say("Set agent.http to a free port in the configuration, then run %s", restart.On(name)))
	}
	if m.Facts != nil && len(m.Facts.Undelivered) > 0 {
		f.Add(StatusWarning, CodeNotify, name, "notifications from %s fail: %s", name, strings.Join(m.Facts.Undelivered, "; ")).
			Fix(remedy.Say("Correct the cause, then run %s and %s", remedy.Cmd("swarmdr notify test"), remedy.Cmd("systemctl reload swarmdr").On(name)))
	}
}

func (v View) findAgent(f *Findings, m Voter) {
	name := m.name()
	switch {
	case m.Facts != nil && m.Facts.UnitDisabled:
		f.Add(StatusWarning, CodeDisabled, name, "the agent of %s will not start after a reboot", name).
			Fix(remedy.Run(remedy.Cmd("systemctl enable swarmdr").On(name)))
	case m.AgentError == "" || name == v.stoppedName():
	case m.NotSetUp && m.Reach == Reachable && m.AgentRemedy == nil:
		f.Add(StatusWarning, CodeNotSetUp, name, "%s is not set up: it has no agent and no backup", name).Fix(remedy.Run(setup.On(name)))
	default:
		f.Add(StatusWarning, CodeAgent, name, "the agent on %s is unreachable: %s", name, m.AgentError).Fix(m.AgentRemedy)
	}
}

// findTasks advises a drain only if it is known to harm no service.
func (v View) findTasks(f *Findings, m Voter) {
	name := m.name()
	switch {
	case m.Tasks == 0:
	case m.Availability == "drain":
		f.Add(StatusOK, CodeTasks, name, "%s is drained and still runs %s", name, words.Count(m.Tasks, "task", "tasks"))
	case v.Workers == 0:
	case v.Movable == nil:
		f.Add(StatusOK, CodeTasks, name, "%s runs %s", name, words.Count(m.Tasks, "task", "tasks")).
			Fix(remedy.Say("Run %s to see whether a drain is safe", remedy.Cmd("swarmdr services --if-drained", name)))
	case v.Movable[m.ID] > 0:
		f.Add(StatusOK, CodeTasks, name, "%s runs %s that workers could run", name, words.Count(v.Movable[m.ID], "task", "tasks")).
			Fix(remedy.Say("Drain %s", name))
	}
}

// swappedWith returns the manager that has traded addresses with m.
func (v View) swappedWith(m Voter) (Voter, bool) {
	for _, other := range v.Voters {
		if m.UnexpectedNode == other.ID && other.UnexpectedNode == m.ID {
			return other, true
		}
	}
	return Voter{}, false
}

func (v View) leaderSuffix() string {
	for _, m := range v.Voters {
		if m.Leader {
			return " " + m.name()
		}
	}
	return ""
}

// findRotation reports nodes that block a rotation of the CA.
func (v View) findRotation(f *Findings) {
	if v.Rotating && len(v.Down) > 0 {
		names := words.List(v.Down)
		f.Add(StatusWarning, CodeRotation, "", "the CA rotation is blocked by nodes that are down: %s", names).
			Fix(remedy.Say("Start them, or remove them from the swarm if %s shows no service that waits for them", remedy.Cmd("swarmdr services")))
	}
}

func (v View) findFailing(f *Findings) {
	for _, s := range v.Failing {
		f.AddFor(s.Runbook, StatusWarning, CodeSchedule, "", "the schedule %s fails: %s in a row", s.Name, words.Count(s.Runs, "run", "runs")).
			Because(s.Error)
	}
	for _, m := range v.reporting() {
		for _, s := range m.Facts.Failing {
			f.AddFor(s.Runbook, StatusWarning, CodeSchedule, m.name(), "the schedule %s fails on %s: %s in a row", s.Name, m.name(), words.Count(s.Runs, "run", "runs")).
				Because(s.Error)
		}
	}
}

func (v View) findEngines(f *Findings) {
	if versions := v.describeVersions(func(m Voter) string { return m.Engine }); len(versions) > 1 {
		f.Add(StatusWarning, CodeEngines, "", "the managers run different Docker Engine versions: %s", strings.Join(versions, ", "))
	}
}

func (v View) findVersions(f *Findings) {
	versionOf := func(m Voter) string { return cmp.Or(m.Facts, &Facts{}).Version }
	if versions := v.describeVersions(versionOf); len(versions) > 1 {
		f.Add(StatusWarning, CodeVersions, "", "the managers run different versions of swarmdr: %s", strings.Join(versions, ", ")).
			Explain("Backups and restores of data may fail between different versions").
			Fix(remedy.Say("Install the same version on all nodes, and restart their agents"))
	}
}

// describeVersions returns each known version, followed by the managers that run it.
func (v View) describeVersions(versionOf func(Voter) string) (all []string) {
	names := map[string][]string{}
	for _, m := range v.Voters {
		if version := versionOf(m); version != "" {
			names[version] = append(names[version], m.name())
		}
	}
	for _, version := range slices.Sorted(maps.Keys(names)) {
		all = append(all, fmt.Sprintf("%s (%s)", version, strings.Join(names[version], ", ")))
	}
	return all
}

func (v View) findLag(f *Findings) {
	var newest uint64
	for _, m := range v.Voters {
		if m.Facts != nil {
			newest = max(newest, m.Facts.Index)
		}
	}
	for _, m := range v.Voters {
		if m.Facts == nil || m.Facts.Index == 0 {
			continue
		}
		if lag := newest - m.Facts.Index; lag >= LagWarn {
			f.Add(severity(lag >= LagCritical), CodeLag, m.name(), "the log of %s is %d entries behind", m.name(), lag)
		}
	}
}

func (v View) findRates(f *Findings) {
	r := v.Rates
	if r.LeaderChanges >= ChurnWarn {
		f.Add(severity(r.LeaderChanges >= ChurnCritical), CodeChurn, "", "the leader has changed %d times within %s%s", r.LeaderChanges, units.DescribeAge(r.Span), v.absenceSuffix(r.Span))
	}
	if perSecond := r.EntriesPerSecond(); r.Span >= growthSpan && perSecond >= GrowthWarn {
		f.Add(StatusWarning, CodeGrowth, "", "the log grows by %.0f entries a second", perSecond)
	}
}

// absenceSuffix names the managers that were unreachable within span, a likely cause of elections.
func (v View) absenceSuffix(span time.Duration) string {
	var names []string
	for _, m := range v.Voters {
		switch {
		case m.Reach == Unreachable:
			names = append(names, m.name()+" is unreachable")
		case m.Facts != nil && v.At.Sub(m.Facts.UpSince) < span:
			names = append(names, fmt.Sprintf("%s was out of service until %s ago", m.name(), units.DescribeAge(v.At.Sub(m.Facts.UpSince))))
		}
	}
	if names == nil {
		return ""
	}
	return ": " + strings.Join(names, ", ")
}

func severity(critical bool) Status {
	if critical {
		return StatusCritical
	}
	return StatusWarning
}
