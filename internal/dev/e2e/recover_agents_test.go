package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// TestRecoverByAgents recovers a swarm whose managers run but cannot reach each other. Their agents
// report the log positions and stop dockerd.
func TestRecoverByAgents(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, installedFirst(t), autolockFirst, testRecoverByAgents)
}

func testRecoverByAgents(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(3, 0))
	f.populate("m1")
	a := f.agents()
	a.configure("  []\n")
	a.startAgent(a.managers()...)
	a.awaitAgents()
	h := &heldSwarm{agents: a, survivor: "m3"}
	for _, part := range []struct {
		name string
		test func(*heldSwarm)
	}{
		{"a majority beyond a partition", (*heldSwarm).testMajority},
		{"no majority anywhere", (*heldSwarm).testNoMajority},
		{"held until it is released", (*heldSwarm).testHeld},
	} {
		if !t.Run(part.name, func(t *testing.T) {
			b := a.with(t)
			now := *h
			now.agents = &b
			part.test(&now)
			now.agents = a
			*h = now
		}) {
			break
		}
	}
}

// heldSwarm has a survivor. dockerd is kept stopped on the other managers.
type heldSwarm struct {
	*agents
	survivor string
	acked    []string
	held     string // the manager that stays stopped
	token    string
}

// awaitAgents waits until each agent knows all managers.
func (a *agents) awaitAgents() {
	a.Helper()
	for _, name := range a.managers() {
		a.reportOf(name, "the words of all agents", func(r health.Report) bool {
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

// cutPort drops traffic from other hosts to a node's raft port. The agents' port stays open.
func (f *fixture) cutPort(names ...string) {
	f.Helper()
	for _, name := range names {
		f.filter(name, "-I", "INPUT", "-p", "tcp", "--dport", "2377", "!", "-i", "lo", "-j", "DROP")
	}
}

func (f *fixture) filter(node string, args ...string) {
	f.Helper()
	out, err := f.node(node).Command(f.Context(), "iptables", append([]string{"-w"}, args...)...).CombinedOutput()
	if err != nil {
		f.Fatalf("iptables on %s: %v\n%s", node, err, out)
	}
}

// testMajority: the other two managers keep the quorum behind a partition. Their agents report that to
// the survivor, and refuse a request to stop dockerd.
func (h *heldSwarm) testMajority() {
	h.isolate(h.survivor)
	h.waitFor("the others take writes", func() bool {
		_, err := h.secret("m1", "majority-"+time.Now().Format("150405.000"))
		return err == nil
	})
	h.acked = h.secrets("m1", "majority", 3)
	h.wantExit(3, "a leader on the other side of a network partition", h.survivor, "recover", "plan")

	ask := filepath.Join(h.dir, "fleetagent")
	build := exec.Command("go", "build", "-o", ask, "./testdata/fleetagent")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	h.run(build)
	key := ""
	if h.lab.Autolock() {
		key = h.lab.UnlockKeyFile()
	}
	n := h.node(h.survivor)
	cmd := n.Command(h.Context(), ask, "hold", n.SwarmDir(), key, n.DockerHost(), h.nodeID("m1"), h.node("m1").Address.String()+":2378", "a-token")
	out, err := cmd.CombinedOutput()
	if err == nil || !strings.Contains(string(out), "that manager follows a leader") {
		h.Errorf("the agent of m1 was asked to stop it: %v\n%s", err, out)
	}
	if _, err := h.secret("m1", "goes-on"); err != nil || h.isHeld("m1") {
		h.Errorf("m1 was stopped: %v", err)
	}
}

// isolate blocks the raft port between a node and the others.
func (h *heldSwarm) isolate(name string) {
	h.Helper()
	h.cutPort(name)
	for _, other := range h.others(name) {
		h.filter(other, "-I", "INPUT", "-s", h.node(name).Address.String(), "-p", "tcp", "--dport", "2377", "-j", "DROP")
	}
	h.waitFor(name+" has no leader", func() bool { return !h.hasLeader(name) })
}

func (f *fixture) hasLeader(name string) bool {
	ctx, cancel := context.WithTimeout(f.Context(), 3*time.Second)
	defer cancel()
	_, err := f.client(name).SecretList(ctx, client.SecretListOptions{})
	return err == nil
}

// isDown reports whether nothing listens on the API socket.
func (f *fixture) isDown(name string) bool {
	out, _, _ := f.try(name, "recover", "evidence", "-o", "json", "--limit", "2s")
	var p recovery.Position
	f.decode(out, &p)
	return p.Stopped
}

// testNoMajority: now all managers are isolated. The agents identify the newest log. The recovery on
// that manager first stops dockerd on the others, and later rejoins one of them.
func (h *heldSwarm) testNoMajority() {
	h.cutPort("m1", "m2")
	for _, name := range h.managers() {
		h.waitFor(name+" has no leader", func() bool { return !h.hasLeader(name) })
	}
	_, stderr, code := h.try(h.survivor, "recover", "plan")
	_, newest, _ := strings.Cut(stderr, "Run the recovery on ")
	if code != 3 || !strings.Contains(stderr, "another manager has a newer log") || len(newest) < 2 {
		h.Fatalf("exit %d\n%s", code, stderr)
	}
	h.survivor = newest[:2]
	others := h.others(h.survivor)
	flags := []string{"--manager", others[0] + "=" + h.node(others[0]).DockerHost()}
	token := h.planHolds(others, flags)
	run := h.begin(h.survivor, append([]string{"recover", "run", "--confirm", token}, flags...)...)
	h.poll(20*time.Millisecond, "both are held", func() bool { return h.isHeld(others[0]) && h.isHeld(others[1]) })
	h.heal()
	run.wantFinished()

	h.wantHeldFirst(others)
	h.waitFor("one has joined", func() bool {
		return slices.Equal(h.managersOf(h.survivor), slices.Sorted(slices.Values([]string{h.survivor, others[0]})))
	})
	h.wantSecrets(others[0], h.acked)
	if h.isHeld(others[0]) || !h.isHeld(others[1]) || !strings.Contains(run.said.String(), "The agent of "+others[1]+" keeps its dockerd stopped") {
		h.Errorf("%s is held and %s is not:\n%s", others[0], others[1], &run.said)
	}
	h.held, h.token = others[1], token
}

// planHolds checks that the plan has a token without --fenced, and that planning stops nothing.
func (h *heldSwarm) planHolds(others, flags []string) (token string) {
	h.Helper()
	out := h.on(h.survivor, append([]string{"recover", "plan"}, flags...)...)
	for _, name := range others {
		for _, words := range []string{"stop dockerd on " + name + " through its agent", "log of    " + name, "dockerd on " + name + " is running without a leader"} {
			if !strings.Contains(out, words) {
				h.Errorf("no %q in\n%s", words, out)
			}
		}
		if h.isHeld(name) || h.isDown(name) {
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
	for _, name := range h.managers() {
		h.filter(name, "-F", "INPUT")
	}
}

// wantHeldFirst checks that dockerd exited on the other managers before the first step on the
// survivor.
func (h *heldSwarm) wantHeldFirst(others []string) {
	h.Helper()
	var j recovery.Journal
	h.decode(h.on(h.survivor, "recover", "status", "-o", "json"), &j)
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
	h.wantPrinted(name, []string{"recover", "evidence"}, "stopped  since ", h.token)
	h.wantExit(3, "kept stopped for a recovery", name, "recover", "run", "--confirm", h.token)
	h.startHeld()
	h.wantLog(name, "the agent stopped it again")
	h.waitFor(name+" is down", func() bool { return h.isDown(name) })
	h.endAgent(name, syscall.SIGKILL)
	h.start(name) // as after a reboot
	h.startAgent(name)
	h.waitFor(name+" is down again", func() bool { return h.isDown(name) })

	record, err := os.ReadFile(h.heldPath(name))
	h.check(err)
	h.followUnfence(name)
	h.wantPrinted(name, []string{"recover", "unfence"}, "is not kept stopped")
	h.testReleaseKilled(record)
	for end := time.Now().Add(12 * time.Second); time.Now().Before(end); time.Sleep(time.Second) {
		if h.isDown(name) {
			h.Fatalf("%s was stopped again", name)
		}
	}
	h.wantSecrets(h.survivor, h.acked)
	h.wantKey(h.survivor, h.lab.Autolock())
}

// followUnfence releases a manager as the runbook for a lost quorum describes.
func (h *heldSwarm) followUnfence(name string) {
	h.Helper()
	const section = "Roll back/A manager that its agent keeps stopped"
	r := &runbook{fixture: h.fixture, name: "quorum-lost", words: map[string]string{"MANAGER": name}}
	r.at(section, "swarmdr recover unfence").said = []string{"dockerd is running again", h.token}
	r.follow(section)
}

// startHeld starts the dockerd that is kept stopped. The agent may stop it before it responds.
func (h *heldSwarm) startHeld() {
	if err := h.lab.Start(h.Context(), h.held); err != nil {
		h.Logf("start %s: %v", h.held, err)
	}
}
