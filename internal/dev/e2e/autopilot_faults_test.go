package e2e

import (
	"strings"
	"syscall"
	"testing"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
)

// interruptEachStep loses the manager through which the spare joined, so that the replacement needs
// all its steps. It calls interrupt with the host that has just begun a step.
func (p *piloted) interruptEachStep(interrupt func(host string)) {
	p.Helper()
	acked := p.secrets("m1", "acked", 3)
	p.loseHost("m1")
	for _, kind := range []membership.Kind{
		membership.Restart, membership.Demote, membership.Promote, membership.Confirm, membership.Remove, membership.Rejoin, membership.Adopt,
	} {
		if kind == membership.Rejoin {
			p.bootHost("m1")
		}
		host := p.awaitBegun(kind)
		interrupt(host)
		p.Logf("interrupted on %s: %s", host, kind)
	}
	p.wantSecrets(p.awaitWhole(), acked)
}

// TestAutopilotAgentKilled kills the leader's agent in each step.
func TestAutopilotAgentKilled(t *testing.T) {
	tier.Need(t, tier.Matrix)
	onSwarms(t, installedFirst(t), autolockOnly, func(t *testing.T, m swarmCase) { // autolock only adds ways to fail
		p := newFixture(t, m.lab(3, 1)).withAutopilot(briskPilot)
		p.interruptEachStep(func(host string) {
			p.endAgent(host, syscall.SIGKILL)
			p.startAgent(host)
		})
	})
}

// TestAutopilotLeaderKilled kills the leader's dockerd and agent in each step. It restarts them,
// because a quorum of two managers needs both managers.
func TestAutopilotLeaderKilled(t *testing.T) {
	tier.Need(t, tier.Matrix)
	onSwarms(t, installedFirst(t), autolockOnly, func(t *testing.T, m swarmCase) { // as above
		p := newFixture(t, m.lab(3, 1)).withAutopilot("mode: act, managers: 3, replace_after: 10s")
		p.interruptEachStep(func(host string) {
			p.endAgent(host, syscall.SIGKILL)
			p.kill(host)
			p.start(host)
			p.unlock(host)
			p.startAgent(host)
		})
	})
}

// TestAutopilotStandbyKilled kills the agents that carry out orders: while the spare's dockerd
// is down, and when the replaced manager has left but not joined.
func TestAutopilotStandbyKilled(t *testing.T) {
	tier.Need(t, tier.Matrix)
	p := newFixture(t, lab.Options{Managers: 3, Workers: 1, Autolock: true}).withAutopilot(briskPilot)
	p.loseHost("m1")
	p.awaitBegun(membership.Restart)
	p.soon("dockerd of w1 is down", func() bool { return p.node("w1").PID() == 0 })
	p.endAgent("w1", syscall.SIGKILL)
	p.startAgent("w1")
	p.awaitDone("m2", membership.Remove)

	p.check(p.lab.Heal("m1"))
	p.start("m1")
	p.tryUnlock("m1") // the unlock hangs, and so does dockerd
	p.startAgent("m1")
	for _, words := range []string{"it leaves the swarm", "joins as a worker"} {
		p.soon("the agent of m1 logs "+words, func() bool { return strings.Contains(p.log("m1"), words) })
		p.endAgent("m1", syscall.SIGKILL)
		p.startAgent("m1")
	}
	p.awaitWhole()
}

// TestAutopilotTwoLeaders freezes the leader's agent when it holds the lease and has decided to
// promote a spare. Another manager becomes the leader and promotes another spare. The first agent then
// resumes with a stale view of the leadership, and its dockerd would accept the write.
func TestAutopilotTwoLeaders(t *testing.T) {
	tier.Need(t, tier.Matrix)
	p := newFixture(t, lab.Options{Managers: 4, Workers: 2}).withAutopilot("managers: 5, replace_after: 1h")
	p.setAutopilot("mode: act, managers: 5, replace_after: 10s")
	old := p.awaitBegun(membership.Promote)
	frozen := p.running[old].cmd.Process
	p.check(frozen.Signal(syscall.SIGSTOP))
	defer frozen.Signal(syscall.SIGCONT)
	other, chosen := p.others(old)[0], "w1"
	if strings.Contains(p.log(old), "promote w2") {
		chosen = "w2"
	}
	p.on(other, "autopilot", "pause", "1h")
	p.updateNode(other, p.nodeID(chosen), func(s *swarm.NodeSpec) { delete(s.Labels, "role") })
	p.stop(old)
	p.waitFor("another manager leads", func() bool { return p.listed() != nil })
	p.start(old)
	p.wantReady(other, old)
	p.on(other, "autopilot", "resume")
	p.awaitDone(other, membership.Confirm)

	p.check(frozen.Signal(syscall.SIGCONT))
	p.wantLog(old, "the autopilot cannot act now")
	p.Log(p.on(other, "autopilot"), p.log(old))
	managers := 0
	for _, n := range p.nodes(other) {
		if n.Spec.Role == swarm.NodeRoleManager {
			managers++
		}
	}
	if done := p.report(other).Autopilot.Journal.Done; managers != 5 || done[membership.Retire] > 0 {
		t.Errorf("%d managers after %v, want 5 and none retired", managers, done)
	}
}

// TestAutopilotSpareDies loses the spare during its promotion. The quorum survives, and the next spare
// is promoted. The first spare is ineligible until an operator clears it.
func TestAutopilotSpareDies(t *testing.T) {
	tier.Need(t, tier.Matrix)
	p := newFixture(t, lab.Options{Managers: 3, Workers: 2, Autolock: true}).withAutopilot(briskPilot)
	p.loseHost("m2")
	p.awaitBegun(membership.Promote)
	p.loseHost("w2")
	acked := p.secrets("m1", "meanwhile", 3)
	p.awaitDone("m1", membership.Evict)
	p.awaitVoters()
	p.bootHost("m2")
	p.bootHost("w2")
	p.awaitSpare("w2")
	p.awaitFinding("m1", "its last promotion failed")
	p.succeed("m1", "docker node update --label-rm swarmdr.ineligible w2")
	p.wantSecrets(p.awaitWhole(), acked)
}

// TestAutopilotDuplicateNodeID starts a promoted worker with the certificate of a manager. The fault is simulated
// as in TestDuplicateNodeID, because it only occurs by chance.
func TestAutopilotDuplicateNodeID(t *testing.T) {
	tier.Need(t, tier.Matrix)
	onSwarms(t, installedFirst(t), openOnly, func(t *testing.T, m swarmCase) { // a locked duplicate would take no vote
		p := newFixture(t, m.lab(3, 1)).withAutopilot(briskPilot)
		acked, voters := p.secrets("m1", "acked", 3), p.awaitVoters()
		leader, manager := voters[0], voters[1]
		p.setAutopilot("mode: act, managers: 5, replace_after: 10s")
		p.awaitBegun(membership.Promote)
		p.kill("w1")
		p.setAutopilot(briskPilot)
		p.copyCertificate(manager, "w1")
		if err := p.lab.Start(t.Context(), "w1"); err != nil {
			t.Log(err) // a panic
		}
		p.awaitDone(leader, membership.Separate)
		p.wantSecrets(p.awaitWhole(), acked)
	})
}
