package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestAllLostByAgents recovers a swarm from a snapshot on a host that was never a manager, while the
// old managers run in isolation. Their agents accept the snapshot's certificate, report their newer
// logs, and stop dockerd.
func TestAllLostByAgents(t *testing.T) {
	tier.Need(t, tier.Matrix)
	onSwarms(t, installedFirst(t), autolockFirst, allLostByAgents)
}

func allLostByAgents(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(3, 1))
	f.populate("m1")
	f.leave("w1")
	f.removeDown("m1", 1)
	a := f.agents()
	a.configure("  []\n")
	a.startAgent(a.managers()...)
	a.awaitAgents()
	acked := f.secrets("m1", "acked", 3)
	f.backup("m1", "--mode", "hot")
	f.secrets("m1", "late", 1)

	addr := f.node("w1").Address.String()
	flags := append(f.snapshotFlags(), "--advertise-addr", addr, "--manager", "m2="+f.node("m2").DockerHost())
	if !c.autolock { // no unlock key authenticates the snapshot
		flags = append(flags, "--any-signer")
	}
	for _, name := range f.managers() { // now w1 learns of the leader only from the agents
		f.filter(name, "-I", "INPUT", "-s", addr, "-p", "tcp", "--dport", "2377", "-j", "DROP")
	}
	f.wantExit(3, " a leader", "w1", append([]string{"recover", "plan"}, flags...)...)
	f.cutPort(f.managers()...)
	for _, name := range f.managers() {
		f.waitFor(name+" has no leader", func() bool { return !f.hasLeader(name) })
	}
	f.wantExit(3, ", without a snapshot", "w1", append([]string{"recover", "plan"}, flags...)...)

	flags = append(flags, "--behind", "m1,m2,m3")
	run := f.begin("w1", append([]string{"recover", "run", "--confirm", f.plan("w1", flags).Token}, flags...)...)
	f.poll(20*time.Millisecond, "all are held", func() bool {
		return !slices.ContainsFunc(f.managers(), func(name string) bool { return !f.isHeld(name) })
	})
	(&heldSwarm{agents: a}).heal()
	run.wantFinished()

	f.waitFor("m2 has joined", func() bool { return slices.Equal(f.managersOf("w1"), []string{"m2", "w1"}) })
	f.wantSecrets("m2", acked)
	if !f.isHeld("m1") || f.isHeld("m2") || !f.isHeld("m3") || !strings.Contains(run.said.String(), "The agent of m1 keeps its dockerd stopped. This host is that node now, so rename the old swarm directory") {
		f.Errorf("m1 and m3 are to be held:\n%s", &run.said)
	}
}

// TestAllLostOnOtherManagerByAgents restores a snapshot of m1 on m2, which has lost its disk. The
// agents of m1 and m3 keep dockerd stopped, and release it only to the node that requested the stop.
func TestAllLostOnOtherManagerByAgents(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, installedFirst(t), autolockOnly, func(t *testing.T, c swarmCase) { // the key verifies the snapshot
		f := newFixture(t, c.lab(3, 0))
		a, id, others := f.agents(), f.nodeID("m2"), f.others("m2")
		a.configure("  []\n")
		a.startAgent(a.managers()...)
		a.awaitAgents()
		f.backup("m1", "--mode", "hot")
		f.cutPort(f.managers()...)
		f.renew("m2")
		for _, name := range others {
			f.waitFor(name+" has no leader", func() bool { return !f.hasLeader(name) })
		}

		flags := slices.Concat(f.snapshotFlags(), f.managerFlags(others), []string{"--behind", "m1,m3"})
		var plan planJSON
		f.decode(f.on("m2", append([]string{"recover", "plan", "-o", "json"}, flags...)...), &plan)
		run := f.begin("m2", append([]string{"recover", "run", "--confirm", plan.Token}, flags...)...)
		f.poll(20*time.Millisecond, "both are held", func() bool { return f.isHeld("m1") && f.isHeld("m3") })
		(&heldSwarm{agents: a}).heal()
		run.wantFinished()

		f.wantManagers("m2")
		if now := f.nodeID("m2"); now != id || f.isHeld("m1") || f.isHeld("m3") {
			f.Errorf("m2 was node %s and is %s, or a dockerd is still kept stopped:\n%s", id, now, &run.said)
		}
	})
}
