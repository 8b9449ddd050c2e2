package agents_test

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// TestAutopilot loses a manager. A spare replaces it, each step is reported, and the host returns as a
// spare.
func TestAutopilot(t *testing.T) {
	p := e2e.NewFixture(t, lab.Options{Managers: 3, Workers: 1, Autolock: true}).WithAutopilot(e2e.BriskPilot)
	acked, dockerd := p.Secrets("m1", "acked", 3), p.Node("w1").PID()
	loseHost(p, "m3")
	awaitVoters(p)
	p.AwaitDone("m1", membership.Remove) // a host that returns earlier keeps its node, and need not rejoin
	config := p.Node("m3").ConfigFile()
	p.Write(config, p.Read(config)+"unlock_at_start: true\n") // this setting must not interfere
	bootHost(p, "m3")
	p.AwaitSpare("m3")

	p.WantSecrets("w1", acked)
	if p.Node("w1").PID() != dockerd {
		t.Error("dockerd of the spare was restarted without need")
	}
	p.AwaitStatus("m1", "no replaced host", func(s *membership.Status) bool { return len(s.Journal.Replaced) == 0 && len(s.Journal.Events) > 0 })
	steps := []string{"demote m3", "promote w1", "confirm w1", "remove the node of m3", "have m3, which is back, leave", "make m3 a spare"}
	p.WantPrinted("m1", []string{"autopilot"}, steps...)
	p.WantPrinted("m1", []string{"log", "show", "--kind", "node"}, membership.Label)
	page := p.Get("m1", "/")
	for _, step := range steps {
		p.WaitFor("a message tells: "+step, func() bool { return mails(p, step) > 0 })
		if !strings.Contains(page, step) {
			t.Errorf("the page does not show: %s", step)
		}
	}
	if metric := `swarmdr_autopilot_steps_total{step="adopt"} 1`; !strings.Contains(p.Get("m1", "/metrics"), metric) {
		t.Errorf("no metric %s", metric)
	}
}

// TestAutopilotPartition partitions the leader, through which the spare joined. For a while it still
// reports itself as the leader. The majority first only advises, and then replaces it.
func TestAutopilotPartition(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, func(t *testing.T, m e2e.SwarmCase) {
		p := e2e.NewFixture(t, m.Lab(3, 1)).WithAutopilot("managers: 3, replace_after: 10s")
		acked, dockerd := p.Secrets("m1", "before", 3), p.Node("w1").PID()
		p.Check(p.Lab.Partition("m1"))
		p.Lost["m1"] = true
		p.AwaitFinding("m2", "the autopilot advises: restart dockerd on the spare w1")
		if events := p.Report("m2").Autopilot.Journal.Events; len(events) > 0 || p.Node("w1").PID() != dockerd {
			t.Fatalf("it has acted in the mode advise: %v", events)
		}

		p.SetAutopilot(e2e.BriskPilot)
		p.AwaitDone("m2", membership.Remove)
		acked = append(acked, p.Secrets("m2", "meanwhile", 3)...)
		p.Check(p.Lab.Heal())
		p.AwaitSpare("m1")
		p.WantSecrets(awaitWhole(p), acked)
		if strings.Contains(p.LogOf("m1"), "the autopilot starts a step") {
			t.Error("the minority has acted")
		}
	})
}

// TestAutopilotKeepsOwnCluster: an operator forced a new cluster on the partitioned manager, and wrote
// to it. The autopilot never wipes that cluster.
func TestAutopilotKeepsOwnCluster(t *testing.T) {
	tier.Need(t, tier.E2E)
	p := e2e.NewFixture(t, lab.Options{Managers: 3, Workers: 1}).WithAutopilot(e2e.BriskPilot) // --force-new-cluster fails on a locked manager
	// dockerd allows its manager 15 s to stop. Requests that wait for the unreachable leader can use that up.
	p.EndAgent("m3", syscall.SIGTERM)
	p.Check(p.Lab.Partition("m3"))
	p.Lost["m3"] = true
	p.WaitFor("m3 forces a cluster", func() bool {
		_, err := p.Client("m3").SwarmInit(t.Context(), client.SwarmInitOptions{
			ForceNewCluster: true, ListenAddr: "0.0.0.0:2377", AdvertiseAddr: p.Node("m3").Address.String(),
		})
		if err != nil && strings.Contains(err.Error(), "deadline exceeded") {
			p.Stop("m3")
			p.Start("m3")
			return false
		}
		if err != nil {
			t.Log("force a cluster on m3:", err) // dockerd refuses while its manager starts
		}
		return err == nil
	})
	p.StartAgent("m3")
	p.AwaitDone("m1", membership.Remove)
	own := p.Secrets("m3", "own", 1)
	p.Check(p.Lab.Heal())
	p.AwaitFinding("m1", "it has a cluster of its own")

	// Once m3 is locked, only its log shows the forced cluster.
	keyFile, config := filepath.Join(p.Dir, "own.key"), p.Node("m3").ConfigFile()
	p.EndAgent("m3", syscall.SIGTERM)
	p.Shell("m3", "umask 077; docker swarm update --autolock > /dev/null && docker swarm unlock-key -q > "+keyFile)
	p.WaitFor("m3 has locked its key", func() bool {
		return strings.Contains(p.Read(filepath.Join(p.Node("m3").SwarmDir(), "certificates/swarm-node.key")), "ENCRYPTED")
	})
	p.Write(config, p.Read(config)+"unlock_key_file: "+keyFile+"\n")
	p.Stop("m3")
	p.Start("m3")
	p.StartAgent("m3")
	p.AwaitFinding("m1", "forced into a cluster of its own")
	p.On("m3", "key", "unlock")
	p.WantSecrets("m3", own)
	awaitVoters(p)
}

// TestAutopilotDocument follows docs/autopilot.md and the examples in the help. It gives the spare
// each defect that needs a real host. Then the autopilot rebalances the zones.
func TestAutopilotDocument(t *testing.T) {
	tier.Need(t, tier.E2E)
	p := e2e.NewFixture(t, lab.Options{Managers: 3, Workers: 1, Autolock: true}).WithSpares(e2e.BriskPilot)
	p.StartAgent(p.Managers()...)
	p.AwaitFinding("m2", "the spare w1 cannot become a manager: its agent does not answer")

	wrong, err := unlock.GenerateKey()
	p.Check(err)
	keyFile, config := filepath.Join(p.Dir, "spare.key"), p.Node("w1").ConfigFile()
	p.Write(keyFile, wrong.Reveal())
	p.Write(config, strings.Replace(p.Read(config), p.Lab.UnlockKeyFile(), keyFile, 1))
	p.Filter("w1", "-I", "INPUT", "-p", "tcp", "--dport", "2377", "-j", "DROP")
	p.StartAgent("w1")
	p.AwaitFinding("m2", "does not have the unlock key")
	p.Write(keyFile, p.UnlockKey())
	p.AwaitFinding("m2", "the leader cannot use its port 2377")
	p.Filter("w1", "-F", "INPUT")

	for _, l := range e2e.ClaimedBy(t, "TestAutopilotDocument") {
		if out, code := p.Shell("m2", l.Line); code != 0 {
			t.Fatalf("%s: exit %d\n%s", l.Line, code, out)
		}
	}
	p.On("m2", "autopilot", "pause", "1h", "--reason", "new racks")
	p.WantPrinted("m3", []string{"autopilot"}, "paused on m2 (new racks)")
	p.UpdateNode("m1", p.NodeID("m1"), func(s *swarm.NodeSpec) { s.Labels["zone"] = "b" })
	if s := awaitNext(p, p.Leader(), "(new racks); then promote w1, as zone b has 2 managers"); len(s.Journal.Events) > 0 {
		t.Fatalf("it has acted in the pause: %v", s.Journal.Events)
	}
	p.On("m3", "autopilot", "resume")
	p.AwaitDone("m3", membership.Retire)
	awaitWhole(p)
	if voters := awaitVoters(p); !slices.Contains(voters, "w1") || !slices.Contains(voters, "m3") {
		t.Errorf("the managers are %v: not one in each zone", voters)
	}
}
