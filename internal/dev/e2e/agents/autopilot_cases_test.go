package agents_test

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/agent/autopilot"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
)

// logNodes logs the nodes that dockerd lists, which the simulation's model must match.
func logNodes(p *e2e.Piloted, when string) {
	p.Helper()
	text := when + ":"
	for _, n := range p.Listed() {
		text += fmt.Sprintf("\n%s %q role=%s state=%s addr=%s manager=%+v", n.ID, n.Description.Hostname, n.Spec.Role, n.Status.State, n.Status.Addr, n.ManagerStatus)
	}
	p.Log(text)
}

func awaitReachable(p *e2e.Piloted, managers, reachable int) {
	p.Helper()
	p.WaitFor(fmt.Sprintf("%d of %d managers are reachable", reachable, managers), func() bool {
		all := slices.DeleteFunc(p.Listed(), func(n swarm.Node) bool { return n.ManagerStatus == nil })
		return len(all) == managers && reachable == len(slices.DeleteFunc(all, func(n swarm.Node) bool {
			return n.ManagerStatus.Reachability != swarm.ReachabilityReachable
		}))
	})
}

func awaitRetired(p *e2e.Piloted, n int) {
	p.Helper()
	p.AwaitStatus("m1", fmt.Sprint(n, " retirements"), func(s *membership.Status) bool { return s.Journal.Done[membership.Retire] == n })
}

// joinAsManager is the command with which a host joins through m1.
func joinAsManager(p *e2e.Piloted) string {
	return "docker swarm join --token $(docker --host " + p.Node("m1").DockerHost() + " swarm join-token -q manager) " + p.Node("m1").Address.String() + ":2377"
}

// TestAutopilotFlappingSite has five managers and a target of three. The smaller site has just been
// partitioned, so its managers are retired. Then an operator promotes one of them again.
func TestAutopilotFlappingSite(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, func(t *testing.T, c e2e.SwarmCase) {
		p := e2e.NewFixture(t, c.Lab(5, 0)).WithSpares("mode: act, managers: 3, replace_after: 15s, cooldown: 10s")
		steady, flapping := []string{"m1", "m2", "m3"}, []string{"m4", "m5"}
		p.Succeed("m1", "for n in m1 m2 m3; do docker node update --label-add zone=a $n || exit; done")
		p.Succeed("m1", "for n in m4 m5; do docker node update --label-add zone=b $n || exit; done")
		cut := func() {
			for _, name := range flapping {
				p.Check(p.Lab.Partition(name, steady...))
			}
		}
		p.On("m1", "autopilot", "pause", "1h")
		p.StartAgent(p.Hosts...)
		awaitNext(p, "m1", "there are 5 managers")
		cut()
		awaitReachable(p, 5, 3)
		p.Secrets("m1", "first-cut", 1) // so that no manager of site b can win an election
		time.Sleep(25 * time.Second)    // every agent detects the partition
		logNodes(p, "site b is cut off")
		p.Check(p.Lab.Heal())
		awaitReachable(p, 5, 5)
		logNodes(p, "site b is back")
		p.AwaitStatus("m1", "all managers are alive", func(s *membership.Status) bool {
			return !slices.ContainsFunc(s.Members, func(m membership.Member) bool { return !m.Eligible })
		})
		p.WaitFor("the pause ends after the election that site b has caused", func() bool {
			_, _, code := p.Try("m1", "autopilot", "resume")
			return code == 0
		})
		awaitRetired(p, 2)
		if voters := slices.Sorted(slices.Values(awaitVoters(p))); !slices.Equal(voters, steady) {
			t.Fatalf("the managers are %v, want %v\n%s", voters, steady, p.On("m1", "autopilot"))
		}
		cut()
		p.Secrets("m1", "second-cut", 1)
		p.Check(p.Lab.Heal())

		const question = "someone has added a manager after the autopilot had retired one"
		p.Succeed("m1", "docker node promote "+p.Report("m1").Autopilot.Journal.Events[0].NodeID)
		awaitReachable(p, 4, 4)
		for _, name := range p.ManagersOf("m1") {
			p.AwaitFinding(name, question)
		}
		p.WaitFor("a message asks", func() bool { return mails(p, question) > 0 })
		p.WantPrinted("m2", []string{"autopilot"}, "warning: the autopilot needs help: "+question)
		awaitRetired(p, 2)
		p.On("m2", "autopilot", "resume")
		awaitRetired(p, 3)
		awaitVoters(p)
	})
}

// TestAutopilotSameAddress has a manager leave by force and rejoin at the same address, so dockerd
// lists the stale voter as reachable (swarmkit#891). Then the leader loses its agent.
func TestAutopilotSameAddress(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnBothEnginesAndLocks(t, func(t *testing.T, c e2e.SwarmCase) {
		p := e2e.NewFixture(t, c.Lab(3, 1)).WithAutopilot(e2e.BriskPilot)
		old := p.NodeID("m3")
		p.Leave("m3")
		p.Succeed("m3", joinAsManager(p))
		logNodes(p, "m3 has joined again")
		awaitBegun(p, membership.Demote)
		logNodes(p, "the demotion begins")
		leader := awaitWhole(p)
		if slices.ContainsFunc(p.Listed(), func(n swarm.Node) bool { return n.ID == old }) || !slices.Contains(awaitVoters(p), "m3") {
			t.Errorf("want only the new node of m3 as a manager:\n%s", p.Succeed("m1", "docker node ls"))
		}

		p.EndAgent(leader, syscall.SIGKILL)
		for _, name := range p.Others(leader) {
			p.AwaitFinding(name, "the agent of the leader "+leader+" does not answer")
		}
	})
}

// TestAutopilotLeftovers has the nameless node of a failed join (moby#28490), and a cleanup of
// unused configs. The pause outlasts that, the agents and the leader. The replacement follows.
func TestAutopilotLeftovers(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnBothEnginesAndLocks(t, func(t *testing.T, c e2e.SwarmCase) {
		p := e2e.NewFixture(t, c.Lab(3, 2)).WithSpares(e2e.BriskPilot)
		p.Hosts = slices.DeleteFunc(p.Hosts, func(name string) bool { return name == "w2" })
		id := p.NodeID("w2")
		p.Leave("w2")
		p.Succeed("m1", "docker node rm --force "+id)
		port, err := e2e.ListenIn(p.Node("w2").NetNS(), ":2377")
		p.Check(err)
		defer port.Close()
		if out, code := p.Shell("w2", joinAsManager(p)); code == 0 {
			t.Fatalf("w2 has joined although its port is in use: %s", out)
		}
		logNodes(p, "the join has failed")

		const cleanUp = "docker config rm " + autopilot.JournalName
		p.On("m2", "autopilot", "pause", "1h", "--reason", "new racks")
		p.Succeed("m2", cleanUp)
		p.StartAgent(p.Hosts...)
		awaitNext(p, "m2", "paused on m2 (new racks)")
		loseHost(p, "m1")
		awaitNext(p, "m2", "paused on m2 (new racks); then ")
		logNodes(p, "the leader is lost")
		if s := awaitNext(p, "m3", "paused on m2 (new racks); then "); len(s.Journal.Events) > 0 {
			t.Fatalf("it has acted in the pause: %v", s.Journal.Events)
		}
		p.On("m3", "autopilot", "resume")
		p.AwaitDone("m2", membership.Remove)
		awaitVoters(p)

		p.Succeed("m2", cleanUp)
		p.WaitFor("the journal is restored", func() bool {
			out, _ := p.Shell("m2", "docker config inspect "+autopilot.JournalName)
			return strings.Contains(out, "demote m1") && !strings.Contains(out, "new racks")
		})
	})
}
