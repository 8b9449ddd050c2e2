package monitoring_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// TestStatusOfAllManagers sets up m1, whose agent follows the unlock key, and m2, whose agent does
// not. Then docker's own command rotates the key.
func TestStatusOfAllManagers(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 3, Autolock: true})
	f.BeforeSetup()
	for _, name := range f.Managers() {
		path := f.Node(name).ConfigFile()
		f.Write(path, regexp.MustCompile(`(?m)^( +)socket: `).ReplaceAllString(f.Read(path), "${1}interval: 3s\n$0"))
	}
	a := f.Agents()
	f.SetUp("m1", "--store", f.Store(), "--new-kit", filepath.Join(f.Dir, "kit.txt"), "--separate-unlock-key")
	a.StartAgent("m1")
	f.SetUp("m2", "--unlock-key-file", filepath.Join(f.Dir, "key-of-m2"))
	a.StartAgent("m2")
	says := func(text string, want bool) {
		t.Helper()
		f.WaitFor("the status of m1 and "+text, func() bool {
			var status struct{ Problems []quorum.Finding }
			out, _, _ := f.Try("m1", "status", "-o", "json")
			f.Decode(out, &status)
			return want == slices.ContainsFunc(status.Problems, func(p quorum.Finding) bool {
				return p.Status != quorum.StatusOK && strings.Contains(p.Text, text)
			})
		})
	}
	const unsaved = "has no known copy outside the managers"
	says("m3 is not set up: it has no agent and no backup. Run `swarmdr setup` on m3", true)
	says(unsaved, true)
	f.On("m1", "key", "escrow", "--confirm-copy")
	says(unsaved, false)

	f.Succeed("m1", "docker swarm unlock-key --rotate -q > /dev/null")
	says("m2's saved unlock key is out of date. Run `swarmdr setup` on m2", true)
	if out, _, code := f.Try("m2", "quorum", "--safe-to-stop"); code != 2 || !strings.Contains(out, "would stay locked") {
		t.Errorf("--safe-to-stop on m2: exit code %d: %s", code, out)
	}
	f.WantExit(4, "unlock key", "m2", "backup", "--mode", "cold")
	if run, err := a.RunSchedule("m2", "hot"); err != nil || run.Exit != 4 {
		t.Fatalf("the backup of m2: %+v, %v", run, err)
	}
	says("the schedule hot fails on m2", true)
	says(unsaved, true)
	a.WantLog("m1", "the unlock key was rotated, and the new one is saved")

	f.SetUp("m2")
	says("saved unlock key", false)
	a.EndAgent("m2", syscall.SIGTERM)
	says("the agent on m2 is unreachable", true)

	// From now on the agent stores each key. The last backup needs an earlier one, which is no problem.
	f.SetUp("m1", "--separate-unlock-key=false")
	a.EndAgent("m1", syscall.SIGTERM)
	a.StartAgent("m1")
	f.On("m1", "backup", "--mode", "hot")
	keys := func() int {
		stored, _ := filepath.Glob(filepath.Join(f.StoreDir(), "recovery-kit/*/unlock-key.*"))
		return len(stored)
	}
	before, old := keys(), a.Report("m1").Local.KeyFingerprint
	f.Succeed("m1", "docker swarm unlock-key --rotate -q > /dev/null")
	a.ReportOf("m1", "the new key", func(r health.Report) bool {
		if !r.Local.KeyOpens {
			t.Fatalf("the agent reports %s: %s", r.Local.Key, r.Local.KeyError)
		}
		return r.Local.KeyFingerprint != old && keys() > before
	})
	says("unlock key", false)

	f.Check(os.RemoveAll(filepath.Join(f.StoreDir(), "recovery-kit")))
	says("a store lacks records that the recovery kit needs from m1. Run `swarmdr backup --mode hot` on m1", true)
	f.On("m1", "backup", "--mode", "hot")
	says("recovery kit", false)
}
