package quorum

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/units"
)

func (v View) findNode(f *findings, m Voter) {
	name := m.name()
	if other, swapped := v.swappedWith(m); swapped {
		if m.ID < other.ID {
			f.addFor("new-addresses", StatusWarning, CodeStale, name, "%s and %s answer at each other's addresses: give each its own again, then both votes count", name, other.name())
		}
	} else if m.UnexpectedNode != "" {
		f.add(StatusWarning, CodeStale, name, "%s: another node, %s, answers at its address: its vote is lost until it is removed", name, m.UnexpectedNode)
	}
	if m.lostSession() && !v.returning(&m) {
		f.add(StatusWarning, CodeOneWay, name, "docker calls %s down, though it takes part: it does not reach port 2377 of %s, which leads", name, v.leaderName())
	}
	v.findTasks(f, m)
	v.findAgent(f, m)
	if m.Facts != nil && len(m.Facts.Undelivered) > 0 {
		f.add(StatusWarning, CodeNotify, name, "notifications from %s fail: %s. Correct the cause, then run `swarmdr notify test` and `systemctl reload swarmdr` on %[1]s", name, strings.Join(m.Facts.Undelivered, "; "))
	}
}

func (v View) findAgent(f *findings, m Voter) {
	switch name := m.name(); {
	case m.Facts != nil && m.Facts.UnitDisabled:
		f.add(StatusWarning, CodeDisabled, name, "the agent of %s will not start after a reboot. Run `systemctl enable swarmdr` on %[1]s", name)
	case m.AgentError == "" || name == v.stoppedName():
	case m.NotSetUp && m.Reach == Reachable:
		f.add(StatusWarning, CodeNotSetUp, name, "%s is not set up: it has no agent and no backup. Run `swarmdr setup` on %[1]s", name)
	default:
		f.add(StatusWarning, CodeAgent, name, "the agent of %s does not answer: %s", name, m.AgentError)
	}
}

// findTasks advises a drain only if it is known to harm no service.
func (v View) findTasks(f *findings, m Voter) {
	switch name := m.name(); {
	case m.Tasks == 0:
	case m.Availability == "drain":
		f.add(StatusOK, CodeTasks, name, "%s is drained and still runs %s", name, count(m.Tasks, "task"))
	case v.Workers == 0:
	case v.Movable == nil:
		f.add(StatusOK, CodeTasks, name, "%s runs %s: `swarmdr services --if-drained %s` shows whether a drain is safe", name, count(m.Tasks, "task"), name)
	case v.Movable[m.ID] > 0:
		f.add(StatusOK, CodeTasks, name, "%s runs %s that workers could run: drain it", name, count(v.Movable[m.ID], "task"))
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

func (v View) leaderName() string {
	for _, m := range v.Voters {
		if m.Leader {
			return m.name()
		}
	}
	return "the manager"
}

// findRotation reports nodes that block a rotation of the CA.
func (v View) findRotation(f *findings) {
	if v.Rotating && len(v.Down) > 0 {
		names := strings.Join(v.Down, ", ")
		f.add(StatusWarning, CodeRotation, "", "the rotation of the CA waits for nodes that are down: %s. Start them, or remove them from the swarm if `swarmdr services` shows no service that waits for them", names)
	}
}

func (v View) findFailing(f *findings) {
	for _, s := range v.Failing {
		f.addFor(s.Runbook, StatusWarning, CodeSchedule, "", "the schedule %s fails: %s in a row%s", s.Name, count(s.Runs, "run"), reasonSuffix(s.Error))
	}
	for _, m := range v.reporting() {
		for _, s := range m.Facts.Failing {
			f.addFor(s.Runbook, StatusWarning, CodeSchedule, m.name(), "the schedule %s fails on %s: %s in a row%s", s.Name, m.name(), count(s.Runs, "run"), reasonSuffix(s.Error))
		}
	}
}

func (v View) findEngines(f *findings) {
	names := map[string][]string{}
	for _, m := range v.Voters {
		if m.Engine != "" {
			names[m.Engine] = append(names[m.Engine], m.name())
		}
	}
	if len(names) < 2 {
		return
	}
	var parts []string
	for _, version := range slices.Sorted(maps.Keys(names)) {
		parts = append(parts, fmt.Sprintf("%s (%s)", version, strings.Join(names[version], ", ")))
	}
	f.add(StatusWarning, CodeEngines, "", "the managers run different engines: %s", strings.Join(parts, ", "))
}

func (v View) findLag(f *findings) {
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
			f.add(severity(lag >= LagCritical), CodeLag, m.name(), "the log of %s is %d entries behind", m.name(), lag)
		}
	}
}

func (v View) findRates(f *findings) {
	r := v.Rates
	if r.Terms >= ChurnWarn {
		f.add(severity(r.Terms >= ChurnCritical), CodeChurn, "", "%d elections within %s%s", r.Terms, units.AgeWords(r.Span), v.absenceSuffix(r.Span))
	}
	if perSecond := r.EntriesPerSecond(); r.Span >= growthSpan && perSecond >= GrowthWarn {
		f.add(StatusWarning, CodeGrowth, "", "the log grows by %.0f entries a second", perSecond)
	}
}

// absenceSuffix names the managers that were away within span, a likely cause of elections.
func (v View) absenceSuffix(span time.Duration) string {
	var names []string
	for _, m := range v.Voters {
		switch {
		case m.Reach == Unreachable:
			names = append(names, m.name()+" is away")
		case m.Facts != nil && v.At.Sub(m.Facts.UpSince) < span:
			names = append(names, fmt.Sprintf("%s came back %s ago", m.name(), units.AgeWords(v.At.Sub(m.Facts.UpSince))))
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
