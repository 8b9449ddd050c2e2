package agents_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestAgentsFirstStartedWithoutQuorum: agents that first start after the quorum is lost authenticate
// each other from the raft logs on disk, and assist the recovery. On two managers dockerd was killed
// and has left its socket behind.
func TestAgentsFirstStartedWithoutQuorum(t *testing.T) {
	tier.Need(t, tier.Matrix)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, testAgentsFirst)
}

func testAgentsFirst(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(3, 0))
	survivor := f.Leader() // no log is ahead of the leader's
	lost := f.Others(survivor)
	acked := f.Secrets(survivor, "acked", 3)
	f.AwaitLogs()
	a := f.Agents()
	a.Configure("  []\n")
	a.Kill(lost...)
	a.WaitFor(survivor+" has no leader", func() bool { return !a.HasLeader(survivor) })
	for _, name := range a.Managers() {
		if _, err := os.Stat(filepath.Join(a.Node(name).Dir(), "swarmdr/agent.json")); err == nil {
			t.Fatalf("the agent of %s has run before", name)
		}
	}
	a.StartAgent(a.Managers()...)
	for _, name := range a.Managers() {
		hears(a, name, a.Managers()...)
		if q := a.Report(name).Quorum; q.Status != "critical" || q.Source != "log" || q.Voters != 3 || q.HasQuorum {
			t.Errorf("the agent of %s: %+v", name, q)
		}
	}
	a.WaitFor("the command has what the agents of all say", func() bool { return hasAllReports(a, survivor) })
	recoverByFirst(a, survivor)
	a.WantSecrets(survivor, acked)
	for _, name := range lost {
		if !a.IsHeld(name) {
			t.Errorf("the agent of %s does not keep dockerd stopped", name)
		}
	}
}

// recoverByFirst recovers without --fenced: the agents report that dockerd is stopped and where each
// log ends, and keep dockerd stopped.
func recoverByFirst(a *e2e.Agents, survivor string) {
	a.Helper()
	plan := a.On(survivor, e2e.VerbosePlan(nil)...)
	for _, name := range a.Others(survivor) {
		for _, words := range []string{"log of " + name, "Warning    dockerd on " + name + " (", "is stopped but still has its log", "stop dockerd on " + name + " through its agent"} {
			if !strings.Contains(plan, words) {
				a.Errorf("no %q in\n%s", words, plan)
			}
		}
	}
	a.On(survivor, "recover", "run", "--confirm", a.Plan(survivor, nil).Token)
}

// hasAllReports reports whether the command gets the reports of all agents through the local agent.
func hasAllReports(a *e2e.Agents, name string) bool {
	a.Helper()
	var q health.Quorum
	out, _, code := a.Try(name, "quorum", "-o", "json")
	a.Decode(out, &q)
	for _, m := range q.Managers {
		if m.Local == nil || m.Local.NodeID != m.NodeID || m.Local.Index == 0 {
			return false
		}
	}
	return code == 2 && len(q.Managers) == 3
}
