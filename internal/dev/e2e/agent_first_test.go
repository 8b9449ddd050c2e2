package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestAgentsFirstStartedWithoutQuorum: agents that first start after the quorum is lost authenticate
// each other from the raft logs on disk, and assist the recovery. On two managers dockerd was killed
// and has left its socket behind.
func TestAgentsFirstStartedWithoutQuorum(t *testing.T) {
	tier.Need(t, tier.Matrix)
	onSwarms(t, installedFirst(t), autolockFirst, testAgentsFirst)
}

func testAgentsFirst(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(3, 0))
	survivor := f.leader() // no log is ahead of the leader's
	lost := f.others(survivor)
	acked := f.secrets(survivor, "acked", 3)
	f.awaitLogs()
	a := f.agents()
	a.configure("  []\n")
	a.kill(lost...)
	a.waitFor(survivor+" has no leader", func() bool { return !a.hasLeader(survivor) })
	for _, name := range a.managers() {
		if _, err := os.Stat(filepath.Join(a.node(name).Dir(), "swarmdr/agent.json")); err == nil {
			t.Fatalf("the agent of %s has run before", name)
		}
	}
	a.startAgent(a.managers()...)
	for _, name := range a.managers() {
		a.hears(name, a.managers()...)
		if q := a.report(name).Quorum; q.Status != "critical" || q.Source != "log" || q.Voters != 3 || q.HasQuorum {
			t.Errorf("the agent of %s: %+v", name, q)
		}
	}
	a.waitFor("the command has what the agents of all say", func() bool { return a.hasAllReports(survivor) })
	a.recoverByFirst(survivor)
	a.wantSecrets(survivor, acked)
	for _, name := range lost {
		if !a.isHeld(name) {
			t.Errorf("the agent of %s does not keep dockerd stopped", name)
		}
	}
}

// recoverByFirst recovers without --fenced: the agents report that dockerd is stopped and where each
// log ends, and keep dockerd stopped.
func (a *agents) recoverByFirst(survivor string) {
	a.Helper()
	plan := a.on(survivor, "recover", "plan")
	for _, name := range a.others(survivor) {
		for _, words := range []string{"log of    " + name, "! dockerd on " + name + " (", "is stopped but still has its log", "stop dockerd on " + name + " through its agent"} {
			if !strings.Contains(plan, words) {
				a.Errorf("no %q in\n%s", words, plan)
			}
		}
	}
	a.on(survivor, "recover", "run", "--confirm", a.plan(survivor, nil).Token)
}

// hasAllReports reports whether the command gets the reports of all agents through the local agent.
func (a *agents) hasAllReports(name string) bool {
	a.Helper()
	var q health.Quorum
	out, _, code := a.try(name, "quorum", "-o", "json")
	a.decode(out, &q)
	for _, m := range q.Managers {
		if m.Local == nil || m.Local.NodeID != m.NodeID || m.Local.Index == 0 {
			return false
		}
	}
	return code == 2 && len(q.Managers) == 3
}
