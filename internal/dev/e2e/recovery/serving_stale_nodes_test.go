package recovery_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestStaleNodes reinstalls and rejoins a host, which leaves a stale voter. Then it permanently loses
// another manager and promotes a worker.
func TestStaleNodes(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.OpenFirst, removeStaleVoters)
}

func removeStaleVoters(t *testing.T, c e2e.SwarmCase) {
	f, leader, others, _ := establish(t, c.Lab(3, 1))
	f.Reinstall(others[0], leader)
	clean(f, leader)
	f.WantManagers(leader)
	if n := len(f.Nodes(leader)); n != 4 {
		t.Errorf("%d node objects", n)
	}

	f.WantExit(3, "the node is still running", leader, "recover", "plan", "--remove", others[1])
	f.Kill(others[1])
	awaitUnreachable(f, leader)
	w := writeOn(f, leader)
	clean(f, leader, "--remove", others[1], "--promote", "w1")
	acked := w.stop()
	f.WantManagers(leader)
	f.WantSecrets(leader, acked)
	f.WantExit(3, "the swarm has its quorum: 3 of 3", leader, "recover", "plan")

	for range 2 { // the second time it is the same plan
		demote(f, leader, "w1")
		clean(f, leader, "--promote", "w1")
		f.WantManagers(leader)
	}
}

// demote demotes a manager, and waits until it has left raft.
func demote(f *e2e.Fixture, leader, name string) {
	f.Helper()
	id := f.NodeID(name)
	f.UpdateNode(leader, id, func(s *swarm.NodeSpec) { s.Role = swarm.NodeRoleWorker })
	f.WaitFor(name+" is a worker", func() bool {
		return slices.ContainsFunc(f.Nodes(leader), func(n swarm.Node) bool {
			return n.ID == id && n.ManagerStatus == nil && n.Status.State == swarm.NodeStateReady
		})
	})
}

// clean plans and runs with these flags, twice.
func clean(f *e2e.Fixture, node string, flags ...string) {
	f.Helper()
	plan := f.Plan(node, flags)
	run := append([]string{"recover", "run", "--confirm", plan.Token}, flags...)
	out := f.On(node, run...)
	if again := f.On(node, run...); again != out || strings.Contains(out, "[ ]") {
		f.Errorf("ran\n%s\nand again\n%s", out, again)
	}
	f.Log(out)
}

// awaitUnreachable waits until the leader itself reports a voter as unreachable. A probe of the port
// detects that earlier.
func awaitUnreachable(f *e2e.Fixture, leader string) {
	f.Helper()
	f.WaitFor("a voter is unreachable", func() bool {
		for _, n := range f.Nodes(leader) {
			if m := n.ManagerStatus; m != nil && m.Reachability == swarm.ReachabilityUnreachable {
				return true
			}
		}
		return false
	})
}

// TestManagerBrokenElsewhere repairs a manager through its API from a healthy manager, and kills the
// run in every step.
func TestManagerBrokenElsewhere(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, repairRemotely)
}

func repairRemotely(t *testing.T, c e2e.SwarmCase) {
	f, leader, others, _ := establish(t, c.Lab(3, 0))
	broken := others[0]
	f.Label(leader, broken)
	f.CorruptWAL(broken, leader)
	there := []string{"--manager", broken + "=" + f.Node(broken).DockerHost()}
	if c.Autolock {
		f.WantExit(3, "may come back by itself", leader, append([]string{"recover", "plan"}, there...)...)
		f.Unlock(broken) // only now does dockerd find the damage
	}
	awaitUnreachable(f, leader)
	f.KillEach(leader, there)
	f.WantManagers(leader)
	f.WantKey(leader, c.Autolock)
	wantLabel(f, leader, broken)

	f.Kill(broken)
	awaitUnreachable(f, leader)
	f.WantExit(3, "cannot be repaired from this host", leader, append([]string{"recover", "plan"}, there...)...)
}

// TestKillManagerBroken recovers a manager that lost its whole directory, and kills the run in every
// step.
func TestKillManagerBroken(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, killRepair)
}

func killRepair(t *testing.T, c e2e.SwarmCase) {
	f, leader, others, _ := establish(t, c.Lab(3, 0))
	f.Renew(others[0])
	awaitUnreachable(f, leader)
	f.KillEach(others[0], []string{"--manager", others[1] + "=" + f.Node(others[1]).DockerHost()})
	f.WantManagers(leader)
	f.WantKey(leader, c.Autolock)
	if n := len(f.Nodes(leader)); n != 3 {
		t.Errorf("%d node objects", n)
	}
}
