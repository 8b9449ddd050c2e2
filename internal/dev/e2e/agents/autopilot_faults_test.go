package agents_test

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
)

// interruptEachStep loses the manager through which the spare joined, so that the replacement needs
// all its steps. It calls interrupt with the host that has just begun a step.
func interruptEachStep(p *e2e.Piloted, interrupt func(host string)) {
	p.Helper()
	acked := p.Secrets("m1", "acked", 3)
	loseHost(p, "m1")
	interruptSteps(p, interrupt, membership.Restart, membership.Demote, membership.Promote, membership.Confirm, membership.Remove)
	bootHost(p, "m1")
	interruptSteps(p, interrupt, membership.Rejoin, membership.Adopt)
	p.WantSecrets(awaitWhole(p), acked)
}

// interruptSteps accepts the steps in any order: while a change of the voters has to wait, the autopilot removes the old node.
func interruptSteps(p *e2e.Piloted, interrupt func(host string), pending ...membership.Kind) {
	p.Helper()
	for len(pending) > 0 {
		host := awaitBegun(p, pending...)
		log := p.Running[host].Log // the restarted agent gets a new one
		interrupt(host)
		pending = slices.DeleteFunc(pending, func(kind membership.Kind) bool { return hasBegun(log.String(), kind) })
		p.Logf("interrupted on %s, after this log:\n%s", host, log)
	}
}

// TestAutopilotAgentKilled kills the leader's agent in each step.
func TestAutopilotAgentKilled(t *testing.T) {
	tier.Need(t, tier.Matrix)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockOnly, func(t *testing.T, m e2e.SwarmCase) { // autolock only adds ways to fail
		p := e2e.NewFixture(t, m.Lab(3, 1)).WithAutopilot(e2e.BriskPilot)
		interruptEachStep(p, func(host string) {
			p.EndAgent(host, syscall.SIGKILL)
			p.StartAgent(host)
		})
	})
}

// TestAutopilotLeaderKilled kills the leader's dockerd and agent in each step. It restarts them,
// because a quorum of two managers needs both managers.
func TestAutopilotLeaderKilled(t *testing.T) {
	tier.Need(t, tier.Matrix)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockOnly, func(t *testing.T, m e2e.SwarmCase) { // as above
		p := e2e.NewFixture(t, m.Lab(3, 1)).WithAutopilot("mode: act, managers: 3, replace_after: 10s")
		interruptEachStep(p, func(host string) {
			p.EndAgent(host, syscall.SIGKILL)
			p.Kill(host)
			p.Start(host)
			p.Unlock(host)
			p.StartAgent(host)
		})
	})
}

// TestAutopilotStandbyKilled kills the agents that carry out orders: while the spare's dockerd
// is down, and when the replaced manager has left but not joined.
func TestAutopilotStandbyKilled(t *testing.T) {
	tier.Need(t, tier.Matrix)
	p := e2e.NewFixture(t, lab.Options{Managers: 3, Workers: 1, Autolock: true}).WithAutopilot(e2e.BriskPilot)
	loseHost(p, "m1")
	awaitBegun(p, membership.Restart)
	p.Soon("dockerd of w1 is down", func() bool { return p.Node("w1").PID() == 0 })
	p.EndAgent("w1", syscall.SIGKILL)
	p.StartAgent("w1")
	p.AwaitDone("m2", membership.Remove)

	p.Check(p.Lab.Heal("m1"))
	p.Start("m1")
	p.TryUnlock("m1") // the unlock hangs, and so does dockerd
	p.StartAgent("m1")
	for _, words := range []string{"it leaves the swarm", "joins as a worker"} {
		p.Soon("the agent of m1 logs "+words, func() bool { return strings.Contains(p.LogOf("m1"), words) })
		p.EndAgent("m1", syscall.SIGKILL)
		p.StartAgent("m1")
	}
	awaitWhole(p)
}

// TestAutopilotTwoLeaders freezes the leader's agent when it holds the lease and has decided to
// promote a spare. Another manager becomes the leader and promotes another spare. The first agent then
// resumes with a stale view of the leadership, and its dockerd would accept the write.
func TestAutopilotTwoLeaders(t *testing.T) {
	tier.Need(t, tier.Matrix)
	p := e2e.NewFixture(t, lab.Options{Managers: 4, Workers: 2}).WithAutopilot("managers: 5, replace_after: 1h")
	p.SetAutopilot("mode: act, managers: 5, replace_after: 10s")
	old := awaitBegun(p, membership.Promote)
	frozen := p.Running[old].Cmd.Process
	p.Check(frozen.Signal(syscall.SIGSTOP))
	defer frozen.Signal(syscall.SIGCONT)
	other, chosen := p.Others(old)[0], "w1"
	if strings.Contains(p.LogOf(old), "promote w2") {
		chosen = "w2"
	}
	p.On(other, "autopilot", "pause", "1h")
	p.UpdateNode(other, p.NodeID(chosen), func(s *swarm.NodeSpec) { delete(s.Labels, "role") })
	p.Stop(old)
	p.WaitFor("another manager leads", func() bool { return p.Listed() != nil })
	p.Start(old)
	p.WantReady(other, old)
	p.On(other, "autopilot", "resume")
	p.AwaitDone(other, membership.Confirm)

	p.Check(frozen.Signal(syscall.SIGCONT))
	p.WantLog(old, "the autopilot cannot act now")
	p.Log(p.On(other, "autopilot"), p.LogOf(old))
	managers := 0
	for _, n := range p.Nodes(other) {
		if n.Spec.Role == swarm.NodeRoleManager {
			managers++
		}
	}
	if done := p.Report(other).Autopilot.Journal.Done; managers != 5 || done[membership.Retire] > 0 {
		t.Errorf("%d managers after %v, want 5 and none retired", managers, done)
	}
}

// TestAutopilotSpareDies loses the spare during its promotion. The quorum survives, and the next spare
// is promoted. The first spare is ineligible until an operator clears it.
func TestAutopilotSpareDies(t *testing.T) {
	tier.Need(t, tier.Matrix)
	// The next spare is in another zone, so the autopilot rests only after it has balanced the zones.
	p := e2e.NewFixture(t, lab.Options{Managers: 3, Workers: 2, Autolock: true}).WithAutopilot(e2e.BriskPilot + ", cooldown: 20s")
	loseHost(p, "m2")
	awaitBegun(p, membership.Promote)
	loseHost(p, "w2")
	acked := p.Secrets("m1", "meanwhile", 3)
	p.AwaitDone("m1", membership.Evict)
	awaitVoters(p)
	bootHost(p, "m2")
	bootHost(p, "w2")
	p.AwaitSpare("w2")
	p.AwaitFinding("m1", "its last promotion failed")
	p.Succeed("m1", "docker node update --label-rm swarmdr.ineligible w2")
	p.WantSecrets(awaitWhole(p), acked)
}

// TestAutopilotDuplicateNodeID starts a promoted worker with the certificate of a manager. The fault is simulated
// as in TestDuplicateNodeID, because it only occurs by chance.
func TestAutopilotDuplicateNodeID(t *testing.T) {
	tier.Need(t, tier.Matrix)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.OpenOnly, func(t *testing.T, m e2e.SwarmCase) { // a locked duplicate would take no vote
		p := e2e.NewFixture(t, m.Lab(3, 1)).WithAutopilot(e2e.BriskPilot)
		acked, voters := p.Secrets("m1", "acked", 3), awaitVoters(p)
		leader, manager := voters[0], voters[1]
		p.SetAutopilot("mode: act, managers: 5, replace_after: 10s")
		awaitBegun(p, membership.Promote)
		p.Kill("w1")
		p.SetAutopilot(e2e.BriskPilot)
		p.CopyCertificate(manager, "w1")
		if err := p.Lab.Start(t.Context(), "w1"); err != nil {
			t.Log(err) // a panic
		}
		p.AwaitDone(leader, membership.Separate)
		p.WantSecrets(awaitWhole(p), acked)
	})
}
