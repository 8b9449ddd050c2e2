package recovery_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// TestRecoverByAgents recovers a swarm whose managers run but cannot reach each other. Their agents
// report the log positions and stop dockerd.
func TestRecoverByAgents(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, testRecoverByAgents)
}

func testRecoverByAgents(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(3, 0))
	f.Populate("m1")
	a := f.Agents()
	a.Configure("  []\n")
	a.StartAgent(a.Managers()...)
	awaitAgents(a)
	h := &heldSwarm{Agents: a, survivor: "m3"}
	for _, part := range []struct {
		name string
		test func(*heldSwarm)
	}{
		{"a majority beyond a partition", (*heldSwarm).testMajority},
		{"no majority anywhere", (*heldSwarm).testNoMajority},
		{"held until it is released", (*heldSwarm).testHeld},
	} {
		if !t.Run(part.name, func(t *testing.T) {
			b := a.With(t)
			now := *h
			now.Agents = &b
			part.test(&now)
			now.Agents = a
			*h = now
		}) {
			break
		}
	}
}

// heldSwarm has a survivor. dockerd is kept stopped on the other managers.
type heldSwarm struct {
	*e2e.Agents
	survivor string
	acked    []string
	held     string // the manager that stays stopped
	token    string
}

// awaitAgents waits until each agent knows all managers.
func awaitAgents(a *e2e.Agents) {
	a.Helper()
	for _, name := range a.Managers() {
		a.ReportOf(name, "the words of all agents", func(r health.Report) bool {
			heard := 0
			for _, m := range r.Quorum.Managers {
				if m.Local != nil {
					heard++
				}
			}
			return heard == 3
		})
	}
}

// testMajority: the other two managers keep the quorum behind a partition. Their agents report that to
// the survivor, and refuse a request to stop dockerd.
func (h *heldSwarm) testMajority() {
	h.isolate(h.survivor)
	h.WaitFor("the others take writes", func() bool {
		_, err := h.Secret("m1", "majority-"+time.Now().Format("150405.000"))
		return err == nil
	})
	h.acked = h.Secrets("m1", "majority", 3)
	h.WantExit(3, "a leader on the other side of a network partition", h.survivor, "recover", "plan")

	ask := filepath.Join(h.Dir, "fleetagent")
	build := exec.Command("go", "build", "-o", ask, "../testdata/fleetagent")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	h.MustRun(build)
	key := ""
	if h.Lab.Autolock() {
		key = h.Lab.UnlockKeyFile()
	}
	n := h.Node(h.survivor)
	cmd := n.Command(h.Context(), ask, "hold", n.SwarmDir(), key, n.DockerHost(), h.NodeID("m1"), h.Node("m1").Address.String()+":2378", "a-token")
	out, err := cmd.CombinedOutput()
	if err == nil || !strings.Contains(string(out), "that manager follows a leader") {
		h.Errorf("the agent of m1 was asked to stop it: %v\n%s", err, out)
	}
	if _, err := h.Secret("m1", "goes-on"); err != nil || h.IsHeld("m1") {
		h.Errorf("m1 was stopped: %v", err)
	}
}

// isolate blocks the raft port between a node and the others.
func (h *heldSwarm) isolate(name string) {
	h.Helper()
	h.CutPort(name)
	for _, other := range h.Others(name) {
		h.Filter(other, "-I", "INPUT", "-s", h.Node(name).Address.String(), "-p", "tcp", "--dport", "2377", "-j", "DROP")
	}
	h.WaitFor(name+" has no leader", func() bool { return !h.HasLeader(name) })
}

// isDown reports whether nothing listens on the API socket.
func isDown(f *e2e.Fixture, name string) bool {
	out, _, _ := f.Try(name, "recover", "evidence", "-o", "json", "--limit", "2s")
	var p recovery.Position
	f.Decode(out, &p)
	return p.Stopped
}

// testNoMajority: now all managers are isolated. The agents identify the newest log. The recovery on
// that manager first stops dockerd on the others, and later rejoins one of them.
func (h *heldSwarm) testNoMajority() {
	h.CutPort("m1", "m2")
	for _, name := range h.Managers() {
		h.WaitFor(name+" has no leader", func() bool { return !h.HasLeader(name) })
	}
	_, stderr, code := h.Try(h.survivor, "recover", "plan")
	_, newest, _ := strings.Cut(stderr, "Run the recovery on ")
	if code != 3 || !strings.Contains(stderr, "another manager has a newer log") || len(newest) < 2 {
		h.Fatalf("exit %d\n%s", code, stderr)
	}
	h.survivor = newest[:2]
	others := h.Others(h.survivor)
	flags := []string{"--manager", others[0] + "=" + h.Node(others[0]).DockerHost()}
	token := h.planHolds(others, flags)
	run := h.Begin(h.survivor, append([]string{"recover", "run", "--confirm", token}, flags...)...)
	h.Poll(20*time.Millisecond, "both are held", func() bool { return h.IsHeld(others[0]) && h.IsHeld(others[1]) })
	h.heal()
	wantFinished(run)

	h.wantHeldFirst(others)
	h.WaitFor("one has joined", func() bool {
		return slices.Equal(h.ManagersOf(h.survivor), slices.Sorted(slices.Values([]string{h.survivor, others[0]})))
	})
	h.WantSecrets(others[0], h.acked)
	if h.IsHeld(others[0]) || !h.IsHeld(others[1]) || !strings.Contains(run.Said.String(), "The agent of "+others[1]+" keeps its dockerd stopped") {
		h.Errorf("%s is held and %s is not:\n%s", others[0], others[1], &run.Said)
	}
	h.held, h.token = others[1], token
}

// planHolds checks that the plan has a token without --fenced, and that planning stops nothing.
func (h *heldSwarm) planHolds(others, flags []string) (token string) {
	h.Helper()
	out := h.On(h.survivor, e2e.VerbosePlan(flags)...)
	for _, name := range others {
		for _, words := range []string{"stop dockerd on " + name + " through its agent", "log of " + name, "dockerd on " + name + " is running without a leader"} {
			if !strings.Contains(out, words) {
				h.Errorf("no %q in\n%s", words, out)
			}
		}
		if h.IsHeld(name) || isDown(h.Agents.Fixture, name) {
			h.Errorf("%s was stopped for a plan", name)
		}
	}
	_, token, _ = strings.Cut(out, "--confirm ")
	token, _, _ = strings.Cut(token, " ")
	if strings.Count(out, "fenced by its agent") != 2 || token == "" {
		h.Fatalf("the plan\n%s", out)
	}
	return token
}

// heal removes all firewall rules.
func (h *heldSwarm) heal() {
	h.Helper()
	for _, name := range h.Managers() {
		h.Filter(name, "-F", "INPUT")
	}
}

// wantHeldFirst checks that dockerd exited on the other managers before the first step on the
// survivor.
func (h *heldSwarm) wantHeldFirst(others []string) {
	h.Helper()
	var j recovery.Journal
	h.Decode(h.On(h.survivor, "recover", "status", "-o", "json"), &j)
	for i, d := range j.Done[:len(others)+1] {
		want := recovery.StepHold
		if i == len(others) {
			want = recovery.StepStop
		}
		if got := j.Plan.Steps[d.Step].Kind; got != want {
			h.Errorf("step %d was %s, not %s", i, got, want)
		}
	}
	for _, fence := range j.Plan.Fences {
		if fence.By != recovery.FencedAgent || !strings.Contains(fence.Return, "its agent keeps it stopped until") {
			h.Errorf("%+v", fence)
		}
	}
}

// testHeld: a manager that was not rejoined stays stopped until an operator releases it, whatever
// happens to its agent and whatever starts dockerd.
func (h *heldSwarm) testHeld() {
	name := h.held
	h.WantPrinted(name, []string{"recover", "evidence"}, "stopped  since ", h.token)
	h.WantExit(3, "kept stopped for a recovery", name, "recover", "run", "--confirm", h.token)
	h.startHeld()
	h.WantLog(name, "the agent stopped it again")
	h.WaitFor(name+" is down", func() bool { return isDown(h.Agents.Fixture, name) })
	h.EndAgent(name, syscall.SIGKILL)
	h.Start(name) // as after a reboot
	h.StartAgent(name)
	h.WaitFor(name+" is down again", func() bool { return isDown(h.Agents.Fixture, name) })

	record, err := os.ReadFile(h.HeldPath(name))
	h.Check(err)
	h.followUnfence(name)
	h.WantPrinted(name, []string{"recover", "unfence"}, "is not kept stopped")
	h.testReleaseKilled(record)
	for end := time.Now().Add(12 * time.Second); time.Now().Before(end); time.Sleep(time.Second) {
		if isDown(h.Agents.Fixture, name) {
			h.Fatalf("%s was stopped again", name)
		}
	}
	h.WantSecrets(h.survivor, h.acked)
	h.WantKey(h.survivor, h.Lab.Autolock())
}

// followUnfence releases a manager as the runbook for a lost quorum describes.
func (h *heldSwarm) followUnfence(name string) {
	h.Helper()
	const section = "Roll back/A manager that its agent keeps stopped"
	r := &e2e.Runbook{Fixture: h.Fixture, Page: "quorum-lost", Words: map[string]string{"MANAGER": name}}
	r.At(section, "swarmdr recover unfence").Said = []string{"dockerd is running again", h.token}
	r.Follow(section)
}

// startHeld starts the dockerd that is kept stopped. The agent may stop it before it responds.
func (h *heldSwarm) startHeld() {
	if err := h.Lab.Start(h.Context(), h.held); err != nil {
		h.Logf("start %s: %v", h.held, err)
	}
}
