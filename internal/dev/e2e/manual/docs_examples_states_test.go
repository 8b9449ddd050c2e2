package manual_test

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestExamplesOfWork runs the examples that change the swarm, wait for an event, or need the managers'
// agents.
func TestExamplesOfWork(t *testing.T) {
	tier.Need(t, tier.E2E)
	r := e2e.NewReader(t, lab.Options{Managers: 3, Autolock: true}, "m1")
	prepareExamples(r)
	endSoon(r, "swarmdr agent", 0)
	endSoon(r, "swarmdr log show --follow", 130)
	endSoon(r, "swarmdr quorum --watch", 0)
	endSoon(r, "swarmdr ship", 0)
	a := r.Agents()
	a.Configure(e2e.OnDemand + "  - {name: drill, cron: '@yearly', run: [drill, --identity, " + r.Identity() + "]}\n")
	r.Words["swarmdr agent run"] = "swarmdr agent run" // it exits by itself
	r.Befores["swarmdr agent run hot"] = func() { a.StartAgent("m1", "m2", "m3") }
	r.Befores["swarmdr recover undelete --stack"] = func() { removeShop(r) }
	r.Befores["swarmdr recover undelete --all-missing"] = func() { first(r, "swarmdr recover undelete --all-missing --at 4711") }
	r.Befores["swarmdr key rotate --replace-key-file"] = func() {
		wayTo(r, "m2") // m1 refuses a second rotation within ten minutes
		saveUnlockKey(r)
	}
	r.Befores["swarmdr key unlock --manager"] = func() {
		wayTo(r, "m1")
		for _, name := range r.Managers() {
			a.EndAgent(name, syscall.SIGTERM)
		}
		r.Kill("m2", "m3")
		r.Start("m2", "m3")
	}
	r.Follow(e2e.InOrder(t, e2e.ClaimedBy(t, "TestExamplesOfWork"),
		"agent", "log show --follow", "quorum --watch", "ship", "backup --all",
		"recover undelete --stack", "recover undelete --secret", "recover undelete --all-missing", "recover plan --rewind-to",
		"key rotate", "key unlock --manager",
	))
}

// endSoon interrupts commands with this prefix after a few seconds, and expects the given exit code.
func endSoon(r *e2e.Reader, begins string, code int) {
	r.Words[begins] = "timeout --preserve-status --signal INT 5 " + begins
	r.Codes[begins] = code
}

// first runs a prerequisite of an example.
func first(r *e2e.Reader, line string) {
	r.Helper()
	out, code := r.Shell(r.Here, r.Fill(line))
	if code != 0 {
		r.Fatalf("%s: exit %d", line, code)
	}
	r.LearnToken(out)
}

// wayTo switches to another host and its lab configuration.
func wayTo(r *e2e.Reader, host string) { r.Here, r.Config = host, r.Node(host).ConfigFile() }

// saveUnlockKey saves the swarm's unlock key as an operator would.
func saveUnlockKey(r *e2e.Reader) {
	r.Helper()
	key, err := r.Client(r.Here).SwarmGetUnlockKey(r.Context())
	r.Check(err)
	r.Write(r.Lab.UnlockKeyFile(), key.Key+"\n")
}

// removeShop simulates the accidental removal that undelete reverses.
func removeShop(r *e2e.Reader) {
	r.Helper()
	r.Backup(r.Here, "--mode", "hot")
	c := r.Client(r.Here)
	_, err := c.ServiceRemove(r.Context(), "shop_web", client.ServiceRemoveOptions{})
	r.Check(err)
	_, err = c.SecretRemove(r.Context(), "db-pass", client.SecretRemoveOptions{})
	r.Check(err)
}

// TestExamplesOfRecovery runs the recovery examples on the survivor of three managers. It recovers the
// survivor alone at a new address, rolls that back, and then recovers with the others.
func TestExamplesOfRecovery(t *testing.T) {
	tier.Need(t, tier.E2E)
	r := e2e.NewReader(t, lab.Options{Managers: 3, Workers: 1, Autolock: true}, "m3")
	r.Populate("m3")
	r.WaitFor("w1 runs a task", func() bool {
		return r.Tasks("w1") == 1 && strings.Contains(r.Succeed("m3", "docker service ls"), "4/4")
	})
	const moved = "10.99.0.200"
	r.Words["10.0.9.3,10.0.9.4"], r.Words["10.0.9.3"] = moved, moved
	r.Destroy("m1", "m2")

	// Without a terminal, the first example asks nothing, and prints the flags that the plan needs.
	examples := e2e.ClaimedBy(t, "TestExamplesOfRecovery")
	bare := slices.IndexFunc(examples, func(l e2e.DocLine) bool { return l.Line == "swarmdr recover plan" })
	if bare < 0 {
		t.Fatal("no example shows the plan without flags")
	}
	if out, code := r.Shell(r.Here, r.Fill(examples[bare].Line)+" 2>&1"); code != 0 || !strings.Contains(out, "--fenced m1,m2") {
		t.Errorf("exit %d, want 0 and a command with --fenced\n%s", code, out)
	}

	r.Befores["swarmdr recover plan --advertise-addr"] = func() { r.AddAddress("m3", moved+"/24") }
	r.Befores["swarmdr recover status"] = func() {
		// m3 has its old address too, where w1 may find it before the run ends.
		out, code := r.Shell(r.Here, r.Fill("swarmdr recover run --confirm k3jx7wq2ma --advertise-addr 10.0.9.3 --fenced m1,m2"))
		if succeeded, reported := code == 0 && r.Ready("m3", "w1"), code == 8 && strings.Contains(out, "node w1: "); !succeeded && !reported {
			r.Fatalf("exit %d, want 0 with w1 ready, or 8 with a report of w1\n%s", code, out)
		}
	}
	r.Befores["swarmdr recover worker"] = func() { wayTo(r, "w1") }
	r.Befores["swarmdr recover rollback"] = func() {
		r.WantReady("m3", "w1")
		wayTo(r, "m3")
	}
	r.Befores["swarmdr recover plan --manager"] = func() { r.Start("m1", "m2") }
	r.Follow(e2e.InOrder(t, slices.Delete(examples, bare, bare+1),
		"recover plan --advertise-addr", "recover status", "recover worker", "recover rollback", "recover plan --manager", "recover run",
	))
	r.WantManagers("m3")
	r.WantKey("m3", true)
}
