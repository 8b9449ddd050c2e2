package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestRetirement fails a retirement, kills one, finishes and undoes it, and at last moves the swarm
// without a kit.
func TestRetirement(t *testing.T) {
	onOldestAndNewest(t, false, func(t *testing.T, c swarmCase) {
		f := newFixture(t, c.lab(1, 1))
		f.leave("w1")
		f.removeDown("m1", 1)
		a := f.agents()
		a.configure("")
		to := f.node("w1").Address.String()
		var plan planJSON
		f.decode(f.on("m1", "recover", "retire", "--new-addr", to, "-o", "json"), &plan)
		retire := []string{"recover", "retire", "--new-addr", to, "--confirm", plan.Token}
		f.wantExit(3, "does not match", "m1", "recover", "retire", "--new-addr", "10.99.0.77", "--confirm", plan.Token)

		f.write(filepath.Join(f.dir, "file"), "")
		f.wantExit(6, "Starting dockerd again", "m1", append(retire, "--store", "file://"+f.dir+"/file/store")...)
		f.secrets("m1", "serves-again", 1)

		if said, err := f.runWatching("m1", retire, func(line string, p *os.Process) {
			if strings.Contains(line, "[2/3]") {
				_ = p.Kill()
			}
		}); err == nil {
			f.Fatalf("the retirement was not killed:\n%s", said)
		}
		f.wantPrinted("m1", retire[:2], "is not finished")
		f.wantPrinted("m1", retire, "m1 was retired")

		log := &lockedText{}
		agent := f.command("m1", "agent")
		agent.Stderr = log
		f.check(agent.Start())
		f.Cleanup(func() { _, _ = agent.Process.Kill(), agent.Wait() })
		f.waitFor("the agent is idle", func() bool { return strings.Contains(log.String(), "the agent is idle") })
		f.wantPrinted("m1", []string{"recover", "retire", "--undo", "--confirm", plan.Token}, "is the manager again")
		f.waitFor("the agent works again", func() bool { _, err := a.tryReport("m1"); return err == nil })

		acked := f.secrets("m1", "acked", 2)
		f.on("m1", retire...)
		f.bringBack("w1", append(f.snapshotFlags(), "--any-signer", "--no-setup", "--advertise-addr", to, "--fenced", "m1"), nil)
		f.wantSecrets("w1", acked)
	})
}

func TestExamplesOfRetirement(t *testing.T) {
	tier.Need(t, tier.E2E)
	r := newReader(t, lab.Options{Managers: 1, Autolock: true}, "m1")
	acked := r.secrets("m1", "acked", 1)
	r.words["10.0.9.3"] = "10.99.0.200"
	r.follow(claimedBy(t, "TestExamplesOfRetirement"))
	r.wantSecrets("m1", acked)
}

// TestRebuildBehindNAT advertises an address that no interface has.
func TestRebuildBehindNAT(t *testing.T) {
	onOldestAndNewest(t, false, func(t *testing.T, c swarmCase) {
		const public = "10.99.0.250"
		f := newFixture(t, c.lab(1, 0))
		acked := f.secrets("m1", "acked", 1)
		f.stop("m1")
		f.move("m1", "10.99.0.60")
		f.bringBack("m1", []string{"--advertise-addr", public, "--fenced", "m1"}, nil)
		f.stop("m1")
		f.start("m1")
		f.waitFor("m1 leads", func() bool { return f.leads("m1") })
		f.wantSecrets("m1", acked)
		if _, fields := f.engineSettings("m1"); fields["LocalAddr"] != "10.99.0.60" || fields["AdvertiseAddr"] != public+":2377" {
			f.Errorf("docker-state.json has %v", fields)
		}
		f.wantExit(3, "the swarm has its quorum", "m1", "recover", "plan")
	})
}
