package e2e

import (
	"slices"
	"strings"
	"testing"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestStaleNodes reinstalls and rejoins a host, which leaves a stale voter. Then it permanently loses
// another manager and promotes a worker.
func TestStaleNodes(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, installedFirst(t), openFirst, removeStaleVoters)
}

func removeStaleVoters(t *testing.T, c swarmCase) {
	f, leader, others, _ := establish(t, c.lab(3, 1))
	f.reinstall(others[0], leader)
	f.clean(leader)
	f.wantManagers(leader)
	if n := len(f.nodes(leader)); n != 4 {
		t.Errorf("%d node objects", n)
	}

	f.wantExit(3, "the node is still running", leader, "recover", "plan", "--remove", others[1])
	f.kill(others[1])
	f.awaitUnreachable(leader)
	w := f.writeOn(leader)
	f.clean(leader, "--remove", others[1], "--promote", "w1")
	acked := w.stop()
	f.wantManagers(leader)
	f.wantSecrets(leader, acked)
	f.wantExit(3, "the swarm has its quorum: 3 of 3", leader, "recover", "plan")

	for range 2 { // the second time it is the same plan
		f.demote(leader, "w1")
		f.clean(leader, "--promote", "w1")
		f.wantManagers(leader)
	}
}

// demote demotes a manager, and waits until it has left raft.
func (f *fixture) demote(leader, name string) {
	f.Helper()
	id := f.nodeID(name)
	f.updateNode(leader, id, func(s *swarm.NodeSpec) { s.Role = swarm.NodeRoleWorker })
	f.waitFor(name+" is a worker", func() bool {
		return slices.ContainsFunc(f.nodes(leader), func(n swarm.Node) bool {
			return n.ID == id && n.ManagerStatus == nil && n.Status.State == swarm.NodeStateReady
		})
	})
}

// clean plans and runs with these flags, twice.
func (f *fixture) clean(node string, flags ...string) {
	f.Helper()
	plan := f.plan(node, flags)
	run := append([]string{"recover", "run", "--confirm", plan.Token}, flags...)
	out := f.on(node, run...)
	if again := f.on(node, run...); again != out || strings.Contains(out, "[ ]") {
		f.Errorf("ran\n%s\nand again\n%s", out, again)
	}
	f.Log(out)
}

// awaitUnreachable waits until the leader itself reports a voter as unreachable. A probe of the port
// detects that earlier.
func (f *fixture) awaitUnreachable(leader string) {
	f.Helper()
	f.waitFor("a voter is unreachable", func() bool {
		for _, n := range f.nodes(leader) {
			if m := n.ManagerStatus; m != nil && m.Reachability == swarm.ReachabilityUnreachable {
				return true
			}
		}
		return false
	})
}

// reinstall wipes a manager's disk and rejoins it without removing the old node first.
func (f *fixture) reinstall(node, leader string) {
	f.Helper()
	f.renew(node)
	c, err := f.client(leader).SwarmInspect(f.Context(), client.SwarmInspectOptions{})
	f.check(err)
	_, err = f.client(node).SwarmJoin(f.Context(), client.SwarmJoinOptions{
		ListenAddr: "0.0.0.0:2377", AdvertiseAddr: f.node(node).Address.String(),
		RemoteAddrs: []string{f.node(leader).Address.String() + ":2377"}, JoinToken: c.Swarm.JoinTokens.Manager,
	})
	f.check(err)
}

// TestManagerBrokenElsewhere repairs a manager through its API from a healthy manager, and kills the
// run in every step.
func TestManagerBrokenElsewhere(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, installedFirst(t), autolockFirst, repairRemotely)
}

func repairRemotely(t *testing.T, c swarmCase) {
	f, leader, others, _ := establish(t, c.lab(3, 0))
	broken := others[0]
	f.label(leader, broken)
	f.corruptWAL(broken, leader)
	there := []string{"--manager", broken + "=" + f.node(broken).DockerHost()}
	if c.autolock {
		f.wantExit(3, "may come back by itself", leader, append([]string{"recover", "plan"}, there...)...)
		f.unlock(broken) // only now does dockerd find the damage
	}
	f.awaitUnreachable(leader)
	f.killEach(leader, there)
	f.wantManagers(leader)
	f.wantKey(leader, c.autolock)
	f.wantLabel(leader, broken)

	f.kill(broken)
	f.awaitUnreachable(leader)
	f.wantExit(3, "cannot be repaired from this host", leader, append([]string{"recover", "plan"}, there...)...)
}

// TestKillManagerBroken recovers a manager that lost its whole directory, and kills the run in every
// step.
func TestKillManagerBroken(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, installedFirst(t), autolockFirst, killRepair)
}

func killRepair(t *testing.T, c swarmCase) {
	f, leader, others, _ := establish(t, c.lab(3, 0))
	f.renew(others[0])
	f.awaitUnreachable(leader)
	f.killEach(others[0], []string{"--manager", others[1] + "=" + f.node(others[1]).DockerHost()})
	f.wantManagers(leader)
	f.wantKey(leader, c.autolock)
	if n := len(f.nodes(leader)); n != 3 {
		t.Errorf("%d node objects", n)
	}
}

// killEach plans with these flags, and kills and resumes the run in each step until it completes.
func (f *fixture) killEach(node string, flags []string) {
	f.Helper()
	plan := f.plan(node, flags)
	run := append([]string{"recover", "run", "--confirm", plan.Token}, flags...)
	for step := f.killFrom(node, 1, run); step > 0; {
		step = f.killFrom(node, step+1, run)
	}
	f.on(node, run...)
}
