package membership

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

func (d *decider) spares() []Node {
	return d.filter(func(n Node) bool {
		_, replaced := d.Journal.FindReplaced(n.ID)
		return !n.Manager && !n.Voter && !replaced && d.HasSpareLabel(n)
	})
}

func (d *decider) eligibleSpares() []Node {
	return slices.DeleteFunc(d.spares(), func(n Node) bool { return d.ineligibility(n).problem != "" })
}

// candidate is a spare, with the impact of the steps that make it a manager.
type candidate struct {
	Node
	restart, promotion workload.Impact
}

func (c candidate) isHarmful() bool { return !c.promotion.IsZero() || len(c.restart.Separated) > 0 }

// bestSpare returns the spare that affects the services least. It then prefers the emptiest zone, and
// then a spare that needs no restart. A spare whose restart has failed comes last among the harmless
// spares.
func (d *decider) bestSpare(spares []Node) candidate {
	var all []candidate
	for _, n := range spares {
		c := candidate{Node: n, promotion: d.impact(n, workload.SetRole(n.ID, true))}
		if d.needsRestart(n) {
			c.restart = d.impact(n, workload.Stop(n.ID))
		}
		all = append(all, c)
	}
	return slices.MinFunc(all, func(a, b candidate) int {
		return cmp.Or(
			compareBool(a.isHarmful(), b.isHarmful()),
			compareBool(d.restartFails(a.Node), d.restartFails(b.Node)),
			compareBool(!a.restart.IsZero(), !b.restart.IsZero()),
			cmp.Compare(d.crowding(a.Node), d.crowding(b.Node)),
			compareBool(d.needsRestart(a.Node), d.needsRestart(b.Node)),
		)
	})
}

// ineligibility returns why a spare must not be promoted, or the zero value.
func (d *decider) ineligibility(n Node) trouble {
	a := n.Agent
	// Disk space for the log, a raft snapshot of it, and new segments.
	needed := 2*d.LogBytes + 2*quorum.DiskCritical
	switch {
	case n.Down:
		return trouble{problem: "it is down"}
	case d.wasDemoted(n):
		return troublef("someone has demoted it after its promotion").say("To allow another one, run %s", resume)
	case n.Labels[ineligibleLabel] != "" || slices.ContainsFunc(d.Journal.Replaced, func(r Replaced) bool { return r.Ineligible && r.IsBackAs(n) }):
		return troublef("its last promotion failed").say("Fix the cause, then run %s", remedy.Cmd("docker node update --label-rm", ineligibleLabel, n.ID))
	case n.Availability != "active" && !allDrained(d.voters, d.Journal.promotes):
		return trouble{problem: "its availability is " + n.Availability}
	case a == nil:
		return trouble{problem: "its agent does not answer, or has no autopilot configured: " + n.AgentError}
	case !a.Worker:
		return trouble{problem: "it still has the certificate of a manager"}
	case d.Act && !a.Acts:
		return trouble{problem: "autopilot.mode is not set to act on the spare"}
	case a.Managers != d.Managers:
		return troublef("autopilot.managers is %d on the spare, and %d here", a.Managers, d.Managers)
	case a.Engine == "" && !a.Busy:
		return trouble{problem: "its dockerd does not answer"}
	case d.isOlder(a.Engine):
		return trouble{problem: "its Docker Engine " + a.Engine + " is older than the managers' version"}
	case a.DiskFree < needed:
		return troublef("its disk has %s free, and a manager needs %s", units.Size(a.DiskFree), units.Size(needed))
	case d.Autolock && !n.HasKey:
		return troublef("its agent does not have the unlock key of the swarm").
			say("Save the key that %s prints on a manager where that host's configuration reads it", remedy.Cmd("docker swarm unlock-key"))
	case a.Port.Error != "":
		return trouble{problem: "the leader cannot use its port " + a.Port.Number + ": " + a.Port.Error}
	}
	return trouble{}
}

// isOlder reports whether all managers with a known Docker Engine version run a newer major version.
func (d *decider) isOlder(engine string) bool {
	var majors []int
	for _, n := range d.alive {
		if n.Agent != nil && major(n.Agent.Engine) > 0 {
			majors = append(majors, major(n.Agent.Engine))
		}
	}
	return len(majors) > 0 && major(engine) > 0 && major(engine) < slices.Min(majors)
}

// major returns 0 for a version that is not a release.
func major(version string) int {
	text, _, _ := strings.Cut(version, ".")
	n, _ := strconv.Atoi(text)
	return n
}

// isSettling reports whether an eligible spare needs some more seconds after an election, a
// restart or a demotion. If it still knows a removed manager, it may dial that one.
func (d *decider) isSettling(n Node) bool {
	checker, _ := d.Node(n.Agent.Port.By)
	return !n.Ready || n.Agent.Busy || !checker.Leader || slices.ContainsFunc(n.Agent.Knows, func(id string) bool {
		known, _ := d.Node(id)
		return !known.Voter
	})
}

func (d *decider) needsRestart(n Node) bool {
	addr := n.Agent.JoinAddr
	return addr != "" && !slices.ContainsFunc(d.alive, func(m Node) bool { return m.Addr == addr })
}

func (d *decider) restartFails(n Node) bool {
	failed, _ := d.failures(Restart, n.ID)
	return failed > 0 && d.needsRestart(n)
}
