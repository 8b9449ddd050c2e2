package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	configdoc "github.com/swarmdr/swarmdr/internal/config/document"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/ops/keys"
)

// TestKitOfExistingInstallation gives managers that were configured by hand a recovery kit, with
// the lines of docs/kit.md and the examples of the help. It then revokes m2 and sets it up again.
func TestKitOfExistingInstallation(t *testing.T) {
	tier.Need(t, tier.E2E)
	r := newReader(t, lab.Options{Managers: 2, Autolock: true}, "m1")
	a := r.agents()
	a.configure("  []\n")
	for _, name := range r.managers() {
		r.shareSettings(name)
	}
	a.startAgent("m1", "m2")
	r.on("m1", "backup", "--mode", "hot")
	r.on("m2", "backup", "--mode", "hot")

	r.config = r.node("m1").ConfigFile()
	path := filepath.Join(r.dir, "swarmdr-kit.txt")
	check := func() (report keys.KitReport) {
		r.decode(r.on("m1", "kit", "check", "--kit", path, "-o", "json"), &report)
		return report
	}
	lines := claimedBy(t, "TestKitOfExistingInstallation")
	r.follow(inOrder(t, lines, "kit create -i", "kit check", "key open", "kit create --kit", "kit revoke"))
	if report := check(); report.Revoked != 1 || report.Latest.Hostname != "m1" || !report.Latest.KeyStored || len(report.Settings.Managers) != 2 {
		t.Errorf("after the revocation of m2: %+v", report)
	}
	if key := r.on("m1", "key", "open", "--kit", filepath.Join(r.dir, "reissued-kit.txt")); key != r.succeed("m1", "docker swarm unlock-key -q") {
		t.Error("the reissued kit does not find the unlock key")
	}
	r.on("m1", "log", "diff", "latest", "--kit", path)
	r.on("m1", "recover", "undelete", "--all-missing", "--kit", path)

	r.check(a.running["m1"].cmd.Process.Signal(syscall.SIGHUP))
	r.waitFor("the agent of m1 has the kit", func() bool {
		return strings.Contains(r.read(filepath.Join(r.node("m1").Dir(), "swarmdr", "agent.yaml")), "anchor:")
	})
	r.wantExit(3, "already has a recovery kit", "m2", "kit", "create", "--out", filepath.Join(r.dir, "second.txt"))
	r.setUp("m2")
	report := check()
	trusted := slices.DeleteFunc(report.Signers, func(s keys.KitSigner) bool { return s.Revoked })
	if report.Latest.Hostname != "m2" || len(trusted) != 2 {
		t.Errorf("after the setup of m2: latest %+v, trusted %+v", report.Latest, trusted)
	}
}

// shareSettings lets a manager's agent share its settings, and trust the other managers.
func (f *fixture) shareSettings(name string) {
	f.Helper()
	path := f.node(name).ConfigFile()
	doc, err := configdoc.Parse([]byte(f.read(path)))
	f.check(err)
	configdoc.Set(doc.Root(), "agent.share_settings", configdoc.Bool(true))
	configdoc.Set(doc.Root(), "trust_managers", configdoc.Bool(true))
	text, err := doc.Text()
	f.check(err)
	f.write(path, string(text))
}
