package recovery_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestRetirement fails a retirement, kills one, finishes and undoes it, and at last moves the swarm
// without a kit.
func TestRetirement(t *testing.T) {
	e2e.OnOneEngine(t, false, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, c.Lab(1, 1))
		f.Leave("w1")
		f.RemoveDown("m1", 1)
		a := f.Agents()
		a.Configure("")
		to := f.Node("w1").Address.String()
		var plan e2e.PlanJSON
		f.Decode(f.On("m1", "recover", "retire", "--new-addr", to, "-o", "json"), &plan)
		retire := []string{"recover", "retire", "--new-addr", to, "--confirm", plan.Token}
		f.WantExit(3, "does not match", "m1", "recover", "retire", "--new-addr", "10.99.0.77", "--confirm", plan.Token)

		f.Write(filepath.Join(f.Dir, "file"), "")
		f.WantExit(6, "Starting dockerd again", "m1", append(retire, "--store", "file://"+f.Dir+"/file/store")...)
		f.Secrets("m1", "serves-again", 1)

		if said, err := f.RunWatching("m1", retire, func(line string, p *os.Process) {
			if strings.Contains(line, "[2/3]") {
				_ = p.Kill()
			}
		}); err == nil {
			f.Fatalf("the retirement was not killed:\n%s", said)
		}
		f.WantPrinted("m1", retire[:2], "is not finished")
		f.WantPrinted("m1", retire, "m1 was retired")

		log := &e2e.LockedText{}
		agent := f.Command("m1", "agent")
		agent.Stderr = log
		f.Check(agent.Start())
		f.Cleanup(func() { _, _ = agent.Process.Kill(), agent.Wait() })
		f.WaitFor("the agent is idle", func() bool { return strings.Contains(log.String(), "the agent is idle") })
		f.WantPrinted("m1", []string{"recover", "retire", "--undo", "--confirm", plan.Token}, "is the manager again")
		f.WaitFor("the agent works again", func() bool { _, err := a.TryReport("m1"); return err == nil })

		acked := f.Secrets("m1", "acked", 2)
		f.On("m1", retire...)
		f.BringBack("w1", append(f.SnapshotFlags(), "--any-signer", "--no-setup", "--advertise-addr", to, "--fenced", "m1"), nil)
		f.WantSecrets("w1", acked)
	})
}

func TestExamplesOfRetirement(t *testing.T) {
	tier.Need(t, tier.E2E)
	r := e2e.NewReader(t, lab.Options{Managers: 1, Autolock: true}, "m1")
	acked := r.Secrets("m1", "acked", 1)
	r.Words["10.0.9.3"] = "10.99.0.200"
	r.Follow(e2e.ClaimedBy(t, "TestExamplesOfRetirement"))
	r.WantSecrets("m1", acked)
}

// TestRebuildBehindNAT advertises an address that no interface has.
func TestRebuildBehindNAT(t *testing.T) {
	e2e.OnOldestAndNewest(t, false, func(t *testing.T, c e2e.SwarmCase) {
		const public = "10.99.0.250"
		f := e2e.NewFixture(t, c.Lab(1, 0))
		acked := f.Secrets("m1", "acked", 1)
		f.Stop("m1")
		f.Move("m1", "10.99.0.60")
		f.BringBack("m1", []string{"--advertise-addr", public, "--fenced", "m1"}, nil)
		f.Stop("m1")
		f.Start("m1")
		f.WaitFor("m1 leads", func() bool { return f.Leads("m1") })
		f.WantSecrets("m1", acked)
		if _, fields := f.EngineSettings("m1"); fields["LocalAddr"] != "10.99.0.60" || fields["AdvertiseAddr"] != public+":2377" {
			f.Errorf("docker-state.json has %v", fields)
		}
		f.WantExit(3, "the swarm has its quorum", "m1", "recover", "plan")
	})
}
