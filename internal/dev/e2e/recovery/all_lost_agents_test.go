package recovery_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestAllLostByAgents recovers a swarm from a snapshot on a host that was never a manager, while the
// old managers run in isolation. Their agents accept the snapshot's certificate, report their newer
// logs, and stop dockerd.
func TestAllLostByAgents(t *testing.T) {
	tier.Need(t, tier.Matrix)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, allLostByAgents)
}

func allLostByAgents(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(3, 1))
	f.Populate("m1")
	f.Leave("w1")
	f.RemoveDown("m1", 1)
	a := f.Agents()
	a.Configure("  []\n")
	a.StartAgent(a.Managers()...)
	awaitAgents(a)
	acked := f.Secrets("m1", "acked", 3)
	f.Backup("m1", "--mode", "hot")
	f.Secrets("m1", "late", 1)

	addr := f.Node("w1").Address.String()
	flags := append(f.SnapshotFlags(), "--advertise-addr", addr, "--manager", "m2="+f.Node("m2").DockerHost())
	if !c.Autolock { // no unlock key authenticates the snapshot
		flags = append(flags, "--any-signer")
	}
	for _, name := range f.Managers() { // now w1 learns of the leader only from the agents
		f.Filter(name, "-I", "INPUT", "-s", addr, "-p", "tcp", "--dport", "2377", "-j", "DROP")
	}
	f.WantExit(3, " a leader", "w1", append([]string{"recover", "plan"}, flags...)...)
	f.CutPort(f.Managers()...)
	for _, name := range f.Managers() {
		f.WaitFor(name+" has no leader", func() bool { return !f.HasLeader(name) })
	}
	f.WantExit(3, ", without a snapshot", "w1", append([]string{"recover", "plan"}, flags...)...)

	flags = append(flags, "--behind", "m1,m2,m3")
	run := f.Begin("w1", append([]string{"recover", "run", "--confirm", f.Plan("w1", flags).Token}, flags...)...)
	f.Poll(20*time.Millisecond, "all are held", func() bool {
		return !slices.ContainsFunc(f.Managers(), func(name string) bool { return !f.IsHeld(name) })
	})
	(&heldSwarm{Agents: a}).heal()
	wantFinished(run)

	f.WaitFor("m2 has joined", func() bool { return slices.Equal(f.ManagersOf("w1"), []string{"m2", "w1"}) })
	f.WantSecrets("m2", acked)
	if !f.IsHeld("m1") || f.IsHeld("m2") || !f.IsHeld("m3") || !strings.Contains(run.Said.String(), "The agent of m1 keeps its dockerd stopped. This host is that node now, so rename the old swarm directory") {
		f.Errorf("m1 and m3 are to be held:\n%s", &run.Said)
	}
}

// TestAllLostOnOtherManagerByAgents restores a snapshot of m1 on m2, which has lost its disk. The
// agents of m1 and m3 keep dockerd stopped, and release it only to the node that requested the stop.
func TestAllLostOnOtherManagerByAgents(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockOnly, func(t *testing.T, c e2e.SwarmCase) { // the key verifies the snapshot
		f := e2e.NewFixture(t, c.Lab(3, 0))
		a, id, others := f.Agents(), f.NodeID("m2"), f.Others("m2")
		a.Configure("  []\n")
		a.StartAgent(a.Managers()...)
		awaitAgents(a)
		f.Backup("m1", "--mode", "hot")
		f.CutPort(f.Managers()...)
		f.Renew("m2")
		for _, name := range others {
			f.WaitFor(name+" has no leader", func() bool { return !f.HasLeader(name) })
		}

		flags := slices.Concat(f.SnapshotFlags(), f.ManagerFlags(others), []string{"--behind", "m1,m3"})
		var plan e2e.PlanJSON
		f.Decode(f.On("m2", append([]string{"recover", "plan", "-o", "json"}, flags...)...), &plan)
		run := f.Begin("m2", append([]string{"recover", "run", "--confirm", plan.Token}, flags...)...)
		f.Poll(20*time.Millisecond, "both are held", func() bool { return f.IsHeld("m1") && f.IsHeld("m3") })
		(&heldSwarm{Agents: a}).heal()
		wantFinished(run)

		f.WantManagers("m2")
		if now := f.NodeID("m2"); now != id || f.IsHeld("m1") || f.IsHeld("m3") {
			f.Errorf("m2 was node %s and is %s, or a dockerd is still kept stopped:\n%s", id, now, &run.Said)
		}
	})
}
