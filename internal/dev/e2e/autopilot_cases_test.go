package e2e

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/agent/autopilot"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
)

// logNodes logs the nodes that dockerd lists, which the simulation's model must match.
func (p *piloted) logNodes(when string) {
	p.Helper()
	text := when + ":"
	for _, n := range p.listed() {
		text += fmt.Sprintf("\n%s %q role=%s state=%s addr=%s manager=%+v", n.ID, n.Description.Hostname, n.Spec.Role, n.Status.State, n.Status.Addr, n.ManagerStatus)
	}
	p.Log(text)
}

func (p *piloted) awaitReachable(managers, reachable int) {
	p.Helper()
	p.waitFor(fmt.Sprintf("%d of %d managers are reachable", reachable, managers), func() bool {
		all := slices.DeleteFunc(p.listed(), func(n swarm.Node) bool { return n.ManagerStatus == nil })
		return len(all) == managers && reachable == len(slices.DeleteFunc(all, func(n swarm.Node) bool {
			return n.ManagerStatus.Reachability != swarm.ReachabilityReachable
		}))
	})
}

func (p *piloted) awaitRetired(n int) {
	p.Helper()
	p.awaitStatus("m1", fmt.Sprint(n, " retirements"), func(s *membership.Status) bool { return s.Journal.Done[membership.Retire] == n })
}

// joinAsManager is the command with which a host joins through m1.
func (p *piloted) joinAsManager() string {
	return "docker swarm join --token $(docker --host " + p.node("m1").DockerHost() + " swarm join-token -q manager) " + p.node("m1").Address.String() + ":2377"
}

// TestAutopilotFlappingSite has five managers and a target of three. The smaller site has just been
// partitioned, so its managers are retired. Then an operator promotes one of them again.
func TestAutopilotFlappingSite(t *testing.T) {
	tier.Need(t, tier.E2E)
	onBothEnginesAndLocks(t, func(t *testing.T, c swarmCase) {
		p := newFixture(t, c.lab(5, 0)).withSpares("mode: act, managers: 3, replace_after: 15s, cooldown: 10s")
		steady, flapping := []string{"m1", "m2", "m3"}, []string{"m4", "m5"}
		p.succeed("m1", "for n in m1 m2 m3; do docker node update --label-add zone=a $n || exit; done")
		p.succeed("m1", "for n in m4 m5; do docker node update --label-add zone=b $n || exit; done")
		cut := func() {
			for _, name := range flapping {
				p.check(p.lab.Partition(name, steady...))
			}
		}
		p.on("m1", "autopilot", "pause", "1h")
		p.startAgent(p.hosts...)
		p.awaitNext("m1", "there are 5 managers")
		cut()
		p.awaitReachable(5, 3)
		p.secrets("m1", "first-cut", 1) // so that no manager of site b can win an election
		time.Sleep(25 * time.Second)    // every agent detects the partition
		p.logNodes("site b is cut off")
		p.check(p.lab.Heal())
		p.awaitReachable(5, 5)
		p.logNodes("site b is back")
		p.awaitStatus("m1", "all managers are alive", func(s *membership.Status) bool {
			return !slices.ContainsFunc(s.Members, func(m membership.Member) bool { return !m.Eligible })
		})
		p.waitFor("the pause ends after the election that site b has caused", func() bool {
			_, _, code := p.try("m1", "autopilot", "resume")
			return code == 0
		})
		p.awaitRetired(2)
		if voters := slices.Sorted(slices.Values(p.awaitVoters())); !slices.Equal(voters, steady) {
			t.Fatalf("the managers are %v, want %v\n%s", voters, steady, p.on("m1", "autopilot"))
		}
		cut()
		p.secrets("m1", "second-cut", 1)
		p.check(p.lab.Heal())

		const question = "someone has added a manager after the autopilot had retired one"
		p.succeed("m1", "docker node promote "+p.report("m1").Autopilot.Journal.Events[0].NodeID)
		p.awaitReachable(4, 4)
		for _, name := range p.managersOf("m1") {
			p.awaitFinding(name, question)
		}
		p.waitFor("a message asks", func() bool { return p.mails(question) > 0 })
		p.wantPrinted("m2", []string{"autopilot"}, "warning: the autopilot needs help: "+question)
		p.awaitRetired(2)
		p.on("m2", "autopilot", "resume")
		p.awaitRetired(3)
		p.awaitVoters()
	})
}

// TestAutopilotSameAddress has a manager leave by force and rejoin at the same address, so dockerd
// lists the stale voter as reachable (swarmkit#891). Then the leader loses its agent.
func TestAutopilotSameAddress(t *testing.T) {
	tier.Need(t, tier.E2E)
	onBothEnginesAndLocks(t, func(t *testing.T, c swarmCase) {
		p := newFixture(t, c.lab(3, 1)).withAutopilot(briskPilot)
		old := p.nodeID("m3")
		p.leave("m3")
		p.succeed("m3", p.joinAsManager())
		p.logNodes("m3 has joined again")
		p.awaitBegun(membership.Demote)
		p.logNodes("the demotion begins")
		leader := p.awaitWhole()
		if slices.ContainsFunc(p.listed(), func(n swarm.Node) bool { return n.ID == old }) || !slices.Contains(p.awaitVoters(), "m3") {
			t.Errorf("want only the new node of m3 as a manager:\n%s", p.succeed("m1", "docker node ls"))
		}

		p.endAgent(leader, syscall.SIGKILL)
		for _, name := range p.others(leader) {
			p.awaitFinding(name, "the agent of the leader "+leader+" does not answer")
		}
	})
}

// TestAutopilotLeftovers has the nameless node of a failed join (moby#28490), and a cleanup of
// unused configs. The pause outlasts that, the agents and the leader. The replacement follows.
func TestAutopilotLeftovers(t *testing.T) {
	tier.Need(t, tier.E2E)
	onBothEnginesAndLocks(t, func(t *testing.T, c swarmCase) {
		p := newFixture(t, c.lab(3, 2)).withSpares(briskPilot)
		p.hosts = slices.DeleteFunc(p.hosts, func(name string) bool { return name == "w2" })
		id := p.nodeID("w2")
		p.leave("w2")
		p.succeed("m1", "docker node rm --force "+id)
		port, err := listenIn(p.node("w2").NetNS(), ":2377")
		p.check(err)
		defer port.Close()
		if out, code := p.shell("w2", p.joinAsManager()); code == 0 {
			t.Fatalf("w2 has joined although its port is in use: %s", out)
		}
		p.logNodes("the join has failed")

		const cleanUp = "docker config rm " + autopilot.JournalName
		p.on("m2", "autopilot", "pause", "1h", "--reason", "new racks")
		p.succeed("m2", cleanUp)
		p.startAgent(p.hosts...)
		p.awaitNext("m2", "paused on m2 (new racks)")
		p.loseHost("m1")
		p.awaitNext("m2", "paused on m2 (new racks); then ")
		p.logNodes("the leader is lost")
		if s := p.awaitNext("m3", "paused on m2 (new racks); then "); len(s.Journal.Events) > 0 {
			t.Fatalf("it has acted in the pause: %v", s.Journal.Events)
		}
		p.on("m3", "autopilot", "resume")
		p.awaitDone("m2", membership.Remove)
		p.awaitVoters()

		p.succeed("m2", cleanUp)
		p.waitFor("the journal is restored", func() bool {
			out, _ := p.shell("m2", "docker config inspect "+autopilot.JournalName)
			return strings.Contains(out, "demote m1") && !strings.Contains(out, "new racks")
		})
	})
}
