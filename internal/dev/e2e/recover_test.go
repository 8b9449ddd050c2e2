package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// TestQuorumLost loses two of three managers and brings all three back, with every
// acknowledged write.
func TestQuorumLost(t *testing.T) {
	onEach(t, lostCases(labtest.Engines(t)), loseAndRecover)
}

// lostCases returns each method once on the installed Docker Engine. In make e2e it returns a sample
// that covers every version, method and kind, and in make matrix all cases.
func lostCases(engines []string) []swarmCase {
	methods := []string{"force-new-cluster", "rebuild", "readdress"}
	if tier.Now() == tier.Quick {
		return []swarmCase{{engines[0], true, methods[0], true}, {engines[0], false, methods[1], false}}
	}
	var cases []swarmCase
	for i, engine := range engines {
		for lock, autolock := range []bool{true, false} {
			for j, method := range methods {
				if inMatrix() || autolock == ((i+j)%2 == 0) && j != (i+1)%3 {
					cases = append(cases, swarmCase{engine, autolock, method, (i+lock)%2 == 0})
				}
			}
		}
	}
	return cases
}

func loseAndRecover(t *testing.T, c swarmCase) {
	f, survivor, others, acked := establish(t, c.lab(3, 1))
	f.label(survivor, others[0])
	f.waitFor("w1 runs a task", func() bool { return f.tasks("w1") == 1 })
	container := f.container("w1")
	if c.allDown {
		f.kill(survivor)
	}
	f.destroy(others...)
	if c.allDown {
		f.start(survivor)
	}
	f.bringBack(survivor, f.recoverFlags(c, others), others)
	f.wantRecovered(survivor, acked)
	f.wantLabel(survivor, others[0])
	f.wantReady(survivor, "w1") // the other managers have kept their addresses
	f.wantContainer(container)
	f.wantGoesOnWithout(survivor, others[0])
}

// wantGoesOnWithout kills a manager, and checks that the other two keep working.
func (f *fixture) wantGoesOnWithout(name, other string) {
	f.Helper()
	f.kill(name)
	f.waitFor("another manager leads", func() bool {
		out, _, _ := f.try(other, "quorum", "-o", "json")
		return strings.Contains(out, `"leader": true`) && strings.Contains(out, `"reachable": 2`)
	})
}

type planJSON struct {
	Token  string `json:"token"`
	Method string `json:"method"`
	// Evidence has the point in time of a rewind.
	Evidence struct {
		Rewind struct{ Index uint64 }
	}
}

func (f *fixture) recoverFlags(c swarmCase, others []string) []string {
	var flags []string
	if c.method == "readdress" {
		flags = append(flags, "--advertise-addr", "10.99.0.200")
	} else {
		flags = append(flags, "--method", c.method)
	}
	return append(append(flags, f.managerFlags(others)...), "--fenced", strings.Join(others, ","))
}

func (f *fixture) plan(node string, flags []string) planJSON {
	f.Helper()
	if slices.Contains(flags, "10.99.0.200") {
		f.addAddress(node, "10.99.0.200/24")
	}
	var p planJSON
	f.decode(f.on(node, append([]string{"recover", "plan", "-o", "json"}, flags...)...), &p)
	text := f.on(node, append([]string{"recover", "plan"}, flags...)...)
	if p.Token == "" || !strings.Contains(text, p.Token) {
		f.Fatalf("no token %q in\n%s", p.Token, text)
	}
	return p
}

// runRecovery starts the lost hosts as an operator would, once the survivor
// asks for them.
func (f *fixture) runRecovery(node, token string, flags, others []string) {
	f.Helper()
	f.start(others...)
	defer f.revivePanicked()()
	out := f.on(node, append([]string{"recover", "run", "--confirm", token}, flags...)...)
	if strings.Contains(out, "[ ]") || !strings.Contains(out, "finished") {
		f.Errorf("unfinished:\n%s", out)
	}
	// Only status lists the finished steps.
	if status := f.on(node, "recover", "status"); status == out || regexp.MustCompile(`(?m)^  \[x\] .*\n`).ReplaceAllString(status, "") != out {
		f.Errorf("status says\n%s\nand run said\n%s", status, out)
	}
	if again := f.on(node, append([]string{"recover", "run", "--confirm", token}, flags...)...); again != out {
		f.Errorf("a second run said\n%s", again)
	}
}

// wantManagers waits until all three managers are healthy.
func (f *fixture) wantManagers(node string, expected ...string) {
	f.Helper()
	f.wantVoters(node, 3, expected...)
}

// wantVoters waits until there are n managers, and no finding but those that the test expects. The size
// and the speed of this machine's disk are not the test's concern.
func (f *fixture) wantVoters(node string, n int, expected ...string) {
	f.Helper()
	expected = slices.Concat(expected, []string{quorum.CodeDisk, quorum.CodeFsync})
	var last string
	f.Cleanup(func() {
		if f.Failed() && last != "" {
			f.Logf("the last output of `quorum` on %s:\n%s", node, last)
		}
	})
	f.waitFor(fmt.Sprintf("%d managers are healthy", n), func() bool {
		var q health.Quorum
		last, _, _ = f.try(node, "quorum", "-o", "json")
		f.decode(last, &q)
		return q.HasQuorum && q.Voters == n && q.Reachable == n && !slices.ContainsFunc(q.Findings, func(found quorum.Finding) bool {
			return found.Status != quorum.StatusOK && !slices.Contains(expected, found.Code)
		})
	})
	last = ""
}

func (f *fixture) wantSecrets(node string, ids []string) {
	f.Helper()
	r, err := f.client(node).SecretList(f.Context(), client.SecretListOptions{})
	f.check(err)
	have := map[string]bool{}
	for _, s := range r.Items {
		have[s.ID] = true
	}
	for _, id := range ids {
		if !have[id] {
			f.Errorf("the acknowledged secret %s is lost", id)
		}
	}
}

func (f *fixture) wantKey(node string, autolock bool) {
	f.Helper()
	f.wantUnlockKey(node, autolock)
	for _, n := range f.lab.Nodes() {
		if n.Role != lab.Manager {
			continue
		}
		file := filepath.Join(n.SwarmDir(), "certificates/swarm-node.key")
		f.waitFor("the key file of "+n.Name+" is locked as autolock says", func() bool {
			pem, err := os.ReadFile(file)
			return err == nil && strings.Contains(string(pem), "ENCRYPTED") == autolock
		})
	}
}

// wantUnlockKey checks that the swarm has its original unlock key, or none.
func (f *fixture) wantUnlockKey(node string, autolock bool) {
	f.Helper()
	r, err := f.client(node).SwarmGetUnlockKey(f.Context())
	f.check(err)
	want := ""
	if autolock {
		want = f.unlockKey()
	}
	if r.Key != want {
		f.Error("the unlock key is another one")
	}
}

func (f *fixture) tasks(node string) int {
	r, err := f.client(node).ContainerList(f.Context(), client.ContainerListOptions{})
	if err != nil {
		return -1
	}
	return len(r.Items)
}

func (f *fixture) container(node string) string {
	f.Helper()
	r, err := f.client(node).ContainerList(f.Context(), client.ContainerListOptions{})
	if err != nil || len(r.Items) != 1 {
		f.Fatalf("containers on %s: %v, %v", node, r.Items, err)
	}
	return r.Items[0].ID
}

func (f *fixture) wantReady(node, worker string) {
	f.Helper()
	f.waitFor(worker+" is ready", func() bool {
		r, err := f.client(node).NodeList(f.Context(), client.NodeListOptions{})
		if err != nil {
			return false
		}
		for _, n := range r.Items {
			if n.Description.Hostname == worker && n.Status.State == "ready" {
				return true
			}
		}
		return false
	})
}

// label sets a node label, which must survive the recovery.
func (f *fixture) label(node, target string) {
	f.Helper()
	for _, n := range f.nodes(node) {
		if n.Description.Hostname == target {
			f.updateNode(node, n.ID, func(spec *swarm.NodeSpec) { spec.Labels = map[string]string{"rack": "r7"} })
		}
	}
}

func (f *fixture) wantLabel(node, target string) {
	f.Helper()
	for _, n := range f.nodes(node) {
		if n.Description.Hostname == target && n.Spec.Labels["rack"] != "r7" {
			f.Errorf("%s lost its labels: %v", target, n.Spec.Labels)
		}
	}
}
