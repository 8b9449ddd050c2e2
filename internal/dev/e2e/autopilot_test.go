package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// TestAutopilot loses a manager. A spare replaces it, each step is reported, and the host returns as a
// spare.
func TestAutopilot(t *testing.T) {
	p := newFixture(t, lab.Options{Managers: 3, Workers: 1, Autolock: true}).withAutopilot(briskPilot)
	acked, dockerd := p.secrets("m1", "acked", 3), p.node("w1").PID()
	p.loseHost("m3")
	p.awaitVoters()
	config := p.node("m3").ConfigFile()
	p.write(config, p.read(config)+"unlock_at_start: true\n") // this setting must not interfere
	p.bootHost("m3")
	p.awaitSpare("m3")

	p.wantSecrets("w1", acked)
	if p.node("w1").PID() != dockerd {
		t.Error("dockerd of the spare was restarted without need")
	}
	p.awaitStatus("m1", "no replaced host", func(s *membership.Status) bool { return len(s.Journal.Replaced) == 0 && len(s.Journal.Events) > 0 })
	steps := []string{"demote m3", "promote w1", "confirm w1", "remove the node of m3", "have m3, which is back, leave", "make m3 a spare"}
	p.wantPrinted("m1", []string{"autopilot"}, steps...)
	p.wantPrinted("m1", []string{"log", "show", "--kind", "node"}, membership.Label)
	page := p.get("m1", "/")
	for _, step := range steps {
		p.waitFor("a message tells: "+step, func() bool { return p.mails(step) > 0 })
		if !strings.Contains(page, step) {
			t.Errorf("the page does not show: %s", step)
		}
	}
	if metric := `swarmdr_autopilot_steps_total{step="adopt"} 1`; !strings.Contains(p.get("m1", "/metrics"), metric) {
		t.Errorf("no metric %s", metric)
	}
}

// TestAutopilotPartition partitions the leader, through which the spare joined. For a while it still
// reports itself as the leader. The majority first only advises, and then replaces it.
func TestAutopilotPartition(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, installedFirst(t), autolockFirst, func(t *testing.T, m swarmCase) {
		p := newFixture(t, m.lab(3, 1)).withAutopilot("managers: 3, replace_after: 10s")
		acked, dockerd := p.secrets("m1", "before", 3), p.node("w1").PID()
		p.check(p.lab.Partition("m1"))
		p.lost["m1"] = true
		p.awaitFinding("m2", "the autopilot advises: restart dockerd on the spare w1")
		if events := p.report("m2").Autopilot.Journal.Events; len(events) > 0 || p.node("w1").PID() != dockerd {
			t.Fatalf("it has acted in the mode advise: %v", events)
		}

		p.setAutopilot(briskPilot)
		p.awaitDone("m2", membership.Remove)
		acked = append(acked, p.secrets("m2", "meanwhile", 3)...)
		p.check(p.lab.Heal())
		p.awaitSpare("m1")
		p.wantSecrets(p.awaitWhole(), acked)
		if strings.Contains(p.log("m1"), "the autopilot starts a step") {
			t.Error("the minority has acted")
		}
	})
}

// TestAutopilotKeepsOwnCluster: an operator forced a new cluster on the partitioned manager, and wrote
// to it. The autopilot never wipes that cluster.
func TestAutopilotKeepsOwnCluster(t *testing.T) {
	tier.Need(t, tier.E2E)
	p := newFixture(t, lab.Options{Managers: 3, Workers: 1}).withAutopilot(briskPilot) // --force-new-cluster fails on a locked manager
	p.check(p.lab.Partition("m3"))
	p.lost["m3"] = true
	_, err := p.client("m3").SwarmInit(t.Context(), client.SwarmInitOptions{
		ForceNewCluster: true, ListenAddr: "0.0.0.0:2377", AdvertiseAddr: p.node("m3").Address.String(),
	})
	p.check(err)
	p.awaitDone("m1", membership.Remove)
	own := p.secrets("m3", "own", 1)
	p.check(p.lab.Heal())
	p.awaitFinding("m1", "it has a cluster of its own")

	// Once m3 is locked, only its log shows the forced cluster.
	keyFile, config := filepath.Join(p.dir, "own.key"), p.node("m3").ConfigFile()
	p.endAgent("m3", syscall.SIGTERM)
	p.shell("m3", "umask 077; docker swarm update --autolock > /dev/null && docker swarm unlock-key -q > "+keyFile)
	p.waitFor("m3 has locked its key", func() bool {
		return strings.Contains(p.read(filepath.Join(p.node("m3").SwarmDir(), "certificates/swarm-node.key")), "ENCRYPTED")
	})
	p.write(config, p.read(config)+"unlock_key_file: "+keyFile+"\n")
	p.stop("m3")
	p.start("m3")
	p.startAgent("m3")
	p.awaitFinding("m1", "forced into a cluster of its own")
	p.on("m3", "key", "unlock")
	p.wantSecrets("m3", own)
	p.awaitVoters()
}

// TestAutopilotDocument follows docs/autopilot.md and the examples in the help. It gives the spare
// each defect that needs a real host. Then the autopilot rebalances the zones.
func TestAutopilotDocument(t *testing.T) {
	tier.Need(t, tier.E2E)
	p := newFixture(t, lab.Options{Managers: 3, Workers: 1, Autolock: true}).withSpares(briskPilot)
	p.startAgent(p.managers()...)
	p.awaitFinding("m2", "the spare w1 cannot become a manager: its agent does not answer")

	wrong, err := unlock.GenerateKey()
	p.check(err)
	keyFile, config := filepath.Join(p.dir, "spare.key"), p.node("w1").ConfigFile()
	p.write(keyFile, wrong.Reveal())
	p.write(config, strings.Replace(p.read(config), p.lab.UnlockKeyFile(), keyFile, 1))
	p.filter("w1", "-I", "INPUT", "-p", "tcp", "--dport", "2377", "-j", "DROP")
	p.startAgent("w1")
	p.awaitFinding("m2", "does not have the unlock key")
	p.write(keyFile, p.unlockKey())
	p.awaitFinding("m2", "the leader cannot use its port 2377")
	p.filter("w1", "-F", "INPUT")

	for _, l := range claimedBy(t, "TestAutopilotDocument") {
		if out, code := p.shell("m2", l.line); code != 0 {
			t.Fatalf("%s: exit %d\n%s", l.line, code, out)
		}
	}
	p.on("m2", "autopilot", "pause", "1h", "--reason", "new racks")
	p.wantPrinted("m3", []string{"autopilot"}, "paused on m2 (new racks)")
	p.updateNode("m1", p.nodeID("m1"), func(s *swarm.NodeSpec) { s.Labels["zone"] = "b" })
	if s := p.awaitNext(p.leader(), "(new racks); then promote w1, as zone b has 2 managers"); len(s.Journal.Events) > 0 {
		t.Fatalf("it has acted in the pause: %v", s.Journal.Events)
	}
	p.on("m3", "autopilot", "resume")
	p.awaitDone("m3", membership.Retire)
	p.awaitWhole()
	if voters := p.awaitVoters(); !slices.Contains(voters, "w1") || !slices.Contains(voters, "m3") {
		t.Errorf("the managers are %v: not one in each zone", voters)
	}
}

// runbookManagerReplaced rejoins a replaced host that has no agent.
func runbookManagerReplaced(t *testing.T) {
	r := newRunbook(t, "manager-replaced", "m1", lab.Options{Managers: 3, Workers: 1})
	p := r.withAutopilot(briskPilot)
	p.endAgent("m3", syscall.SIGKILL)
	p.kill("m3")
	p.lost["m3"] = true
	p.awaitDone("m1", membership.Remove)
	p.start("m3")
	p.awaitFinding("m1", "m3 was replaced")
	r.symptom("m1", "swarmdr quorum")
	r.hosts["the replaced host"] = []string{"m3"}
	r.at("Confirm the problem", "swarmdr autopilot").said = []string{"demote m3", "promote w1"}
	r.at("Confirm the problem", "swarmdr quorum").code = 1 // no spare is left
	r.at("What to do", "docker swarm join-token").after = func() {
		cluster, err := p.client("m1").SwarmInspect(t.Context(), client.SwarmInspectOptions{})
		p.check(err)
		_, err = p.client("m3").SwarmJoin(t.Context(), client.SwarmJoinOptions{
			ListenAddr: "0.0.0.0:2377", JoinToken: cluster.Swarm.JoinTokens.Worker, RemoteAddrs: []string{p.node("m1").Address.String()},
		})
		p.check(err)
		p.startAgent("m3")
		p.awaitDone("m1", membership.Adopt)
	}
	r.at("Verify the result", "swarmdr autopilot").said = []string{"make m3 a spare"}
	r.follow()
	p.awaitSpare("m3")
}
