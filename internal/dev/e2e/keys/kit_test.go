package keys_test

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	configdoc "github.com/swarmdr/swarmdr/internal/config/document"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/ops/keys"
)

// TestKitOfExistingInstallation gives managers that were configured by hand a recovery kit, with
// the lines of docs/kit.md and the examples of the help. It then revokes m2 and sets it up again.
func TestKitOfExistingInstallation(t *testing.T) {
	tier.Need(t, tier.E2E)
	r := e2e.NewReader(t, lab.Options{Managers: 2, Autolock: true}, "m1")
	a := r.Agents()
	a.Configure("  []\n")
	for _, name := range r.Managers() {
		shareSettings(r.Fixture, name)
	}
	a.StartAgent("m1", "m2")
	r.On("m1", "backup", "--mode", "hot")
	r.On("m2", "backup", "--mode", "hot")

	r.Config = r.Node("m1").ConfigFile()
	path := filepath.Join(r.Dir, "swarmdr-kit.txt")
	check := func() (report keys.KitReport) {
		r.Decode(r.On("m1", "kit", "check", "--kit", path, "-o", "json"), &report)
		return report
	}
	lines := e2e.ClaimedBy(t, "TestKitOfExistingInstallation")
	r.Follow(e2e.InOrder(t, lines, "kit create -i", "kit check", "key open", "kit create --kit", "kit revoke"))
	if report := check(); report.Revoked != 1 || report.Latest.Hostname != "m1" || !report.Latest.KeyStored || len(report.Settings.Managers) != 2 {
		t.Errorf("after the revocation of m2: %+v", report)
	}
	if key := r.On("m1", "key", "open", "--kit", filepath.Join(r.Dir, "reissued-kit.txt")); key != r.Succeed("m1", "docker swarm unlock-key -q") {
		t.Error("the reissued kit does not find the unlock key")
	}
	r.On("m1", "log", "diff", "latest", "--kit", path)
	r.On("m1", "recover", "undelete", "--all-missing", "--kit", path)

	r.Check(a.Running["m1"].Cmd.Process.Signal(syscall.SIGHUP))
	r.WaitFor("the agent of m1 has the kit", func() bool {
		return strings.Contains(r.Read(filepath.Join(r.Node("m1").Dir(), "swarmdr", "agent.yaml")), "anchor:")
	})
	r.WantExit(3, "already has a recovery kit", "m2", "kit", "create", "--out", filepath.Join(r.Dir, "second.txt"))
	r.SetUp("m2")
	report := check()
	trusted := slices.DeleteFunc(report.Signers, func(s keys.KitSigner) bool { return s.Revoked })
	if report.Latest.Hostname != "m2" || len(trusted) != 2 {
		t.Errorf("after the setup of m2: latest %+v, trusted %+v", report.Latest, trusted)
	}
}

// shareSettings lets a manager's agent share its settings, and trust the other managers.
func shareSettings(f *e2e.Fixture, name string) {
	f.Helper()
	path := f.Node(name).ConfigFile()
	doc, err := configdoc.Parse([]byte(f.Read(path)))
	f.Check(err)
	configdoc.Set(doc.Root(), "agent.share_settings", configdoc.Bool(true))
	configdoc.Set(doc.Root(), "trust_managers", configdoc.Bool(true))
	text, err := doc.Text()
	f.Check(err)
	f.Write(path, string(text))
}
