package e2e

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// WantGoesOnWithout kills a manager, and checks that the other two keep working.
func (f *Fixture) WantGoesOnWithout(name, other string) {
	f.Helper()
	f.Kill(name)
	f.WaitFor("another manager leads", func() bool {
		out, _, _ := f.Try(other, "quorum", "-o", "json")
		return strings.Contains(out, `"leader": true`) && strings.Contains(out, `"reachable": 2`)
	})
}

// PlanJSON has the fields that tests read from the JSON output of `recover plan`.
type PlanJSON struct {
	Token  string `json:"token"`
	Method string `json:"method"`
	// Evidence has the point in time of a rewind.
	Evidence struct {
		Rewind struct{ Index uint64 }
	}
}

// RecoverFlags returns the flags for the case's method. They name the other managers and confirm that
// those are fenced.
func (f *Fixture) RecoverFlags(c SwarmCase, others []string) []string {
	var flags []string
	if c.Method == "readdress" {
		flags = append(flags, "--advertise-addr", "10.99.0.200")
	} else {
		flags = append(flags, "--method", c.Method)
	}
	return append(append(flags, f.ManagerFlags(others)...), "--fenced", strings.Join(others, ","))
}

// Plan runs `recover plan` and checks that the text and JSON output have the same token. If the flags
// contain the new address from RecoverFlags, it first adds that address to the host.
func (f *Fixture) Plan(node string, flags []string) PlanJSON {
	f.Helper()
	if slices.Contains(flags, "10.99.0.200") {
		f.AddAddress(node, "10.99.0.200/24")
	}
	var p PlanJSON
	f.Decode(f.On(node, append([]string{"recover", "plan", "-o", "json"}, flags...)...), &p)
	text := f.On(node, append([]string{"recover", "plan"}, flags...)...)
	if p.Token == "" || !strings.Contains(text, p.Token) {
		f.Fatalf("no token %q in\n%s", p.Token, text)
	}
	return p
}

// RunRecovery starts the lost hosts as an operator would, once the survivor
// asks for them.
func (f *Fixture) RunRecovery(node, token string, flags, others []string) {
	f.Helper()
	f.Start(others...)
	defer f.RevivePanicked()()
	run := RecoverRun(token, flags)
	out, stderr, code := f.Try(node, run...)
	if code == 8 && f.RestartOldGossips(out) {
		out, stderr, code = f.Try(node, run...)
	}
	if code != 0 {
		f.Fatalf("on %s: swarmdr %s: exit %d\n%s%s", node, strings.Join(run, " "), code, out, stderr)
	}
	if strings.Contains(out, "[ ]") || !strings.Contains(out, "finished") {
		f.Errorf("unfinished:\n%s", out)
	}
	// Only status lists the finished steps.
	if status := f.On(node, "recover", "status"); status == out || regexp.MustCompile(`(?m)^  \[x\] .*\n`).ReplaceAllString(status, "") != out {
		f.Errorf("status says\n%s\nand run said\n%s", status, out)
	}
	f.WantSameReport(node, run, out)
}

// WantSameReport repeats a finished recovery. While a worker is away, Swarm may move its tasks between the two runs, so the line that
// counts a service's tasks may differ.
func (f *Fixture) WantSameReport(node string, run []string, first string) {
	f.Helper()
	again := f.On(node, run...)
	if f.AwayWorker != "" {
		counts := regexp.MustCompile(`(?m)^Down +service \S+: It runs \d+ of .*\n`)
		first, again = counts.ReplaceAllString(first, ""), counts.ReplaceAllString(again, "")
	}
	if again != first {
		f.Errorf("a second run said\n%s\nafter\n%s", again, first)
	}
}

// WantManagers waits until all three managers are healthy.
func (f *Fixture) WantManagers(node string, expected ...string) {
	f.Helper()
	f.WantVoters(node, 3, expected...)
}

// WantVoters waits until there are n managers, and no finding but those that the test expects. The size
// and the speed of this machine's disk are not the test's concern.
func (f *Fixture) WantVoters(node string, n int, expected ...string) {
	f.Helper()
	expected = slices.Concat(expected, []string{quorum.CodeDisk, quorum.CodeFsync})
	var last string
	f.Cleanup(func() {
		if f.Failed() && last != "" {
			f.Logf("the last output of `quorum` on %s:\n%s", node, last)
		}
	})
	f.WaitFor(fmt.Sprintf("%d managers are healthy", n), func() bool {
		var q health.Quorum
		last, _, _ = f.Try(node, "quorum", "-o", "json")
		f.Decode(last, &q)
		return q.HasQuorum && q.Voters == n && q.Reachable == n && !slices.ContainsFunc(q.Findings, func(found quorum.Finding) bool {
			return found.Status != quorum.StatusOK && !slices.Contains(expected, found.Code)
		})
	})
	last = ""
}

// WantSecrets checks that the manager lists a secret for each ID.
func (f *Fixture) WantSecrets(node string, ids []string) {
	f.Helper()
	r, err := f.Client(node).SecretList(f.Context(), client.SecretListOptions{})
	f.Check(err)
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

// WantKey calls WantUnlockKey, then waits until each manager's node key is encrypted with autolock, or
// unencrypted without it.
func (f *Fixture) WantKey(node string, autolock bool) {
	f.Helper()
	f.WantUnlockKey(node, autolock)
	for _, n := range f.Lab.Nodes() {
		if n.Role != lab.Manager {
			continue
		}
		file := filepath.Join(n.SwarmDir(), "certificates/swarm-node.key")
		f.WaitFor("the key file of "+n.Name+" is locked as autolock says", func() bool {
			pem, err := os.ReadFile(file)
			return err == nil && strings.Contains(string(pem), "ENCRYPTED") == autolock
		})
	}
}

// WantUnlockKey checks that the swarm has its original unlock key, or none.
func (f *Fixture) WantUnlockKey(node string, autolock bool) {
	f.Helper()
	r, err := f.Client(node).SwarmGetUnlockKey(f.Context())
	f.Check(err)
	want := ""
	if autolock {
		want = f.UnlockKey()
	}
	if r.Key != want {
		f.Error("the unlock key is another one")
	}
}

// Tasks returns the number of running containers on a host, or -1 if dockerd cannot list them.
func (f *Fixture) Tasks(node string) int {
	r, err := f.Client(node).ContainerList(f.Context(), client.ContainerListOptions{})
	if err != nil {
		return -1
	}
	return len(r.Items)
}

// Container returns the ID of the host's running container. There must be exactly one.
func (f *Fixture) Container(node string) string {
	f.Helper()
	r, err := f.Client(node).ContainerList(f.Context(), client.ContainerListOptions{})
	if err != nil || len(r.Items) != 1 {
		f.Fatalf("containers on %s: %v, %v", node, r.Items, err)
	}
	return r.Items[0].ID
}

// WantReady waits until the manager lists the worker as ready.
func (f *Fixture) WantReady(node, worker string) {
	f.Helper()
	f.WaitFor(worker+" is ready", func() bool {
		r, err := f.Client(node).NodeList(f.Context(), client.NodeListOptions{})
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

// Label sets a node label, which must survive the recovery.
func (f *Fixture) Label(node, target string) {
	f.Helper()
	for _, n := range f.Nodes(node) {
		if n.Description.Hostname == target {
			f.UpdateNode(node, n.ID, func(spec *swarm.NodeSpec) { spec.Labels = map[string]string{"rack": "r7"} })
		}
	}
}

// logEnd is where a log ends.
type logEnd struct{ Term, Index uint64 }

func (e logEnd) compare(other logEnd) int {
	return cmp.Or(cmp.Compare(e.Term, other.Term), cmp.Compare(e.Index, other.Index))
}

// Ahead returns the manager whose last entry has the highest term and index.
func (f *Fixture) Ahead(names ...string) string {
	f.Helper()
	ends := map[string]logEnd{}
	for _, name := range names {
		end := logEnd{}
		f.Decode(f.On(name, "log", "state", "-o", "json"), &end)
		ends[name] = end
	}
	return slices.MaxFunc(names, func(a, b string) int { return ends[a].compare(ends[b]) })
}

// FencesJSON has the token and the fences from the JSON output of `recover plan`.
type FencesJSON struct {
	Token  string
	Fences []struct{ Name, By, Return string }
}

// RecoverMinority recovers the swarm on m1 with m2 and m3 declared fenced, and returns the plan.
func (f *Fixture) RecoverMinority() FencesJSON {
	f.Helper()
	var p FencesJSON
	flags := []string{"--fenced", "m2,m3"}
	f.Decode(f.On("m1", append([]string{"recover", "plan", "-o", "json"}, flags...)...), &p)
	f.On("m1", append([]string{"recover", "run", "--confirm", p.Token}, flags...)...)
	return p
}

// SecretIDs returns the IDs of all secrets that the manager lists.
func (f *Fixture) SecretIDs(node string) []string {
	f.Helper()
	r, err := f.Client(node).SecretList(f.Context(), client.SecretListOptions{})
	if err != nil {
		f.Fatalf("%s: %v", node, err)
	}
	var ids []string
	for _, s := range r.Items {
		ids = append(ids, s.ID)
	}
	return ids
}

// ManagersOf returns the host names of the raft members that a node lists.
func (f *Fixture) ManagersOf(node string) []string {
	f.Helper()
	var names []string
	for _, n := range f.Nodes(node) {
		switch {
		case n.ManagerStatus == nil:
		case n.ManagerStatus.Reachability == "reachable":
			names = append(names, n.Description.Hostname)
		default:
			names = append(names, n.Description.Hostname+" "+string(n.ManagerStatus.Reachability))
		}
	}
	slices.Sort(names)
	return names
}

// RecoverPlan returns the arguments of `recover plan` with these flags.
func RecoverPlan(flags []string) []string { return append([]string{"recover", "plan"}, flags...) }

// VerbosePlan is like RecoverPlan, for a plan that lists its evidence, each step and each service.
func VerbosePlan(flags []string) []string { return append(RecoverPlan(flags), "--verbose") }

// ReadPlan returns the JSON output of `recover plan`.
func (f *Fixture) ReadPlan(node string, flags []string) *recovery.Plan {
	f.Helper()
	p := &recovery.Plan{}
	f.Decode(f.On(node, append(RecoverPlan(flags), "-o", "json")...), p)
	return p
}

// RecoverRun returns the arguments of `recover run` with this token and these flags.
func RecoverRun(token string, flags []string) []string {
	return append([]string{"recover", "run", "--confirm", token}, flags...)
}

// WantProblems expects a run to finish with the exit code for services that need attention.
func (f *Fixture) WantProblems(node string, run []string, texts ...string) {
	f.Helper()
	out, stderr, code := f.Try(node, run...)
	if code != 8 || !strings.Contains(out, "finished") || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
		f.Fatalf("exit %d, want 8 and %q\n%s%s", code, texts, stderr, out)
	}
	f.Logf("%s%s", stderr, out)
}

// UnlockAll unlocks all managers at once: the first waits for a second.
func (f *Fixture) UnlockAll() {
	f.Helper()
	ctx, cancel := context.WithTimeout(f.Context(), WaitTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for _, name := range f.Others("") {
		wg.Go(func() {
			err := f.SendKey(ctx, name, f.UnlockKey())
			for errors.Is(err, engine.ErrUnlockHangs) && ctx.Err() == nil { // the elections can outlast one request
				err = f.SendKey(ctx, name, f.UnlockKey())
			}
			if err != nil {
				f.Errorf("unlock %s: %v", name, err)
			}
		})
	}
	wg.Wait()
}

// WantAside looks for the old directory of the broken manager, which
// `recover status` names.
func (f *Fixture) WantAside(broken string) {
	f.Helper()
	aside, err := filepath.Glob(f.Node(broken).SwarmDir() + ".swarmdr-old-*/certificates/swarm-node.key")
	if err != nil || len(aside) != 1 {
		f.Fatalf("kept directories: %v, %v", aside, err)
	}
	if out := f.On(broken, "recover", "status"); !strings.Contains(out, filepath.Dir(filepath.Dir(aside[0]))) {
		f.Errorf("status does not name %s:\n%s", aside[0], out)
	}
}
