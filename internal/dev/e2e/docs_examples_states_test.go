package e2e

import (
	"strings"
	"syscall"
	"testing"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestExamplesOfWork runs the examples that change the swarm, wait for an event, or need the managers'
// agents.
func TestExamplesOfWork(t *testing.T) {
	tier.Need(t, tier.E2E)
	r := newReader(t, lab.Options{Managers: 3, Autolock: true}, "m1")
	r.prepareExamples()
	r.endSoon("swarmdr agent", 0)
	r.endSoon("swarmdr log show --follow", 130)
	r.endSoon("swarmdr quorum --watch", 0)
	r.endSoon("swarmdr ship", 0)
	a := r.agents()
	a.configure(onDemand + "  - {name: drill, cron: '@yearly', run: [drill, --identity, " + r.identity() + "]}\n")
	r.words["swarmdr agent run"] = "swarmdr agent run" // it exits by itself
	r.befores["swarmdr agent run hot"] = func() { a.startAgent("m1", "m2", "m3") }
	r.befores["swarmdr recover undelete --stack"] = r.removeShop
	r.befores["swarmdr recover undelete --all-missing"] = func() { r.first("swarmdr recover undelete --all-missing --at 4711") }
	r.befores["swarmdr key rotate --unlock-key-file"] = func() {
		r.wayTo("m2") // m1 refuses a second rotation within ten minutes
		r.saveUnlockKey()
	}
	r.befores["swarmdr key unlock --manager"] = func() {
		r.wayTo("m1")
		for _, name := range r.managers() {
			a.endAgent(name, syscall.SIGTERM)
		}
		r.kill("m2", "m3")
		r.start("m2", "m3")
	}
	r.follow(inOrder(t, claimedBy(t, "TestExamplesOfWork"),
		"agent", "log show --follow", "quorum --watch", "ship", "backup --all",
		"recover undelete --stack", "recover undelete --secret", "recover undelete --all-missing", "recover plan --rewind-to",
		"key rotate --recipients-file", "key rotate --unlock-key-file", "key unlock --manager",
	))
}

// endSoon interrupts commands with this prefix after a few seconds, and expects the given exit code.
func (r *reader) endSoon(begins string, code int) {
	r.words[begins] = "timeout --preserve-status --signal INT 5 " + begins
	r.codes[begins] = code
}

// first runs a prerequisite of an example.
func (r *reader) first(line string) {
	r.Helper()
	out, code := r.shell(r.here, r.fill(line))
	if code != 0 {
		r.Fatalf("%s: exit %d", line, code)
	}
	r.learnToken(out)
}

// wayTo switches to another host and its lab configuration.
func (r *reader) wayTo(host string) { r.here, r.config = host, r.node(host).ConfigFile() }

// saveUnlockKey saves the swarm's unlock key as an operator would.
func (r *reader) saveUnlockKey() {
	r.Helper()
	key, err := r.client(r.here).SwarmGetUnlockKey(r.Context())
	r.check(err)
	r.write(r.lab.UnlockKeyFile(), key.Key+"\n")
}

// removeShop simulates the accidental removal that undelete reverses.
func (r *reader) removeShop() {
	r.Helper()
	r.backup(r.here, "--mode", "hot")
	c := r.client(r.here)
	_, err := c.ServiceRemove(r.Context(), "shop_web", client.ServiceRemoveOptions{})
	r.check(err)
	_, err = c.SecretRemove(r.Context(), "db-pass", client.SecretRemoveOptions{})
	r.check(err)
}

// TestExamplesOfRecovery runs the recovery examples on the survivor of three managers. It recovers the
// survivor alone at a new address, rolls that back, and then recovers with the others.
func TestExamplesOfRecovery(t *testing.T) {
	tier.Need(t, tier.E2E)
	r := newReader(t, lab.Options{Managers: 3, Workers: 1, Autolock: true}, "m3")
	r.populate("m3")
	r.waitFor("w1 runs a task", func() bool {
		return r.tasks("w1") == 1 && strings.Contains(r.succeed("m3", "docker service ls"), "4/4")
	})
	const moved = "10.99.0.200"
	r.words["10.0.9.3,10.0.9.4"], r.words["10.0.9.3"] = moved, moved
	r.befores["swarmdr recover plan --advertise-addr"] = func() {
		r.destroy("m1", "m2")
		r.addAddress("m3", moved+"/24")
	}
	r.befores["swarmdr recover status"] = func() {
		// m3 has its old address too, where w1 may find it before the run ends.
		out, code := r.shell(r.here, r.fill("swarmdr recover run --confirm k3jx7wq2ma --advertise-addr 10.0.9.3 --fenced m1,m2"))
		if succeeded, reported := code == 0 && r.ready("m3", "w1"), code == 8 && strings.Contains(out, "node w1: "); !succeeded && !reported {
			r.Fatalf("exit %d, want 0 with w1 ready, or 8 with a report of w1\n%s", code, out)
		}
	}
	r.befores["swarmdr recover worker"] = func() { r.wayTo("w1") }
	r.befores["swarmdr recover rollback"] = func() {
		r.wantReady("m3", "w1")
		r.wayTo("m3")
	}
	r.befores["swarmdr recover plan --manager"] = func() { r.start("m1", "m2") }
	r.follow(inOrder(t, claimedBy(t, "TestExamplesOfRecovery"),
		"recover plan --advertise-addr", "recover status", "recover worker", "recover rollback", "recover plan --manager", "recover run",
	))
	r.wantManagers("m3")
	r.wantKey("m3", true)
}
