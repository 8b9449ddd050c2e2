package drills_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"
	"filippo.io/age/plugin"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/store/kit"
)

// TestDrillWithKit drills on the manager, and then on a host that has nothing but the kit.
func TestDrillWithKit(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 1, Autolock: true})
	f.BeforeSetup()
	path, bare := filepath.Join(f.Dir, "kit.txt"), filepath.Join(f.Dir, "bare.yaml")
	f.SetUp("m1", "--store", f.Store(), "--new-kit", path)
	k, err := host.ReadKit(host.KitOptions{File: path})
	f.Check(err)
	f.Write(f.Identity(), string(k.Identity))
	f.WantPrinted("m1", []string{"drill", "-i", f.Identity()}, "can be recovered if the unlock key of m1 survives", "swarmdr drill --kit FILE")

	f.Write(bare, "state_dir: "+filepath.Join(f.Dir, "state")+"\nhost: unix://"+f.Dir+"/none.sock\n")
	f.WantPrinted("m1", []string{"drill", "--config", bare, "--kit", path}, "can be recovered with the kit", "Used       the kit\n")
	f.Write(bare, f.Read(bare)+"drill: {identity_file: "+path+"}\n")
	var r drill.Report
	f.Decode(f.On("m1", "drill", "--config", bare, "-o", "json"), &r)
	if r.Kind != drill.WithKit || len(r.ReliedOn) > 0 || r.Caution != "" {
		t.Errorf("a kit as the identity: %+v", r)
	}
	wantDrillRecords(f, k, "ok")

	f.On("m1", "backup", "--config", bare, "--host", f.Node("m1").DockerHost(), "--mode", "hot", "--store", f.Store(), "-r", f.Recipient, "--unlock-key-file", f.Lab.UnlockKeyFile())
	f.WantExit(5, "does not trust the newest backups", "m1", "drill", "-i", path)
	f.WantExit(5, "of m1", "m1", "drill", "--kit", path)
	wantDrillRecords(f, k, "failed ok")

	settings, _ := filepath.Glob(filepath.Join(f.StoreDir(), kit.Prefix, k.Cluster, "settings.*"))
	for _, name := range settings {
		f.Check(os.Remove(name))
	}
	if out, _, code := f.Try("m1", "drill", "--kit", path); code == 0 || !strings.HasPrefix(out, "FAILED: read the settings") {
		t.Errorf("without settings: exit %d\n%s", code, out)
	}
}

// wantDrillRecords compares the subjects of the drill records, newest first.
func wantDrillRecords(f *e2e.Fixture, k *kit.Kit, want string) {
	f.Helper()
	ledger, err := kit.Read(f.Context(), file.New(f.StoreDir()), k.Cluster, k.Verifier())
	f.Check(err)
	var got []string
	for _, record := range ledger.Find(kit.Drill) {
		r, err := drill.Parse(record.Data)
		f.Check(err)
		got = append(got, record.Subject)
		if r.OK != (record.Subject == "ok") || record.Signer != k.Verifier() {
			f.Errorf("the record %q of %s has %+v", record.Subject, record.Signer, r)
		}
	}
	if strings.Join(got, " ") != want {
		f.Errorf("records of drills: %q, want %q", got, want)
	}
}

// TestPluginEverywhere sets up a manager with the recipient of an age plugin, rotates the unlock key
// with an escrow, and reads with the plugin's identity, beside the kit and in it.
func TestPluginEverywhere(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 1, Autolock: true})
	f.BeforeSetup()
	id, err := age.GenerateX25519Identity()
	f.Check(err)
	path, recipient := filepath.Join(f.Dir, "kit.txt"), plugin.EncodeRecipient("soft", []byte(id.Recipient().String()))
	f.Write(f.Identity(), plugin.EncodeIdentity("soft", []byte(id.String()))+"\n")
	flags := []string{"--store", f.Store(), "--new-kit", path, "-r", recipient}
	f.WantExit(2, "age-plugin-soft: it is not installed", "m1", append([]string{"setup", "--no-agent"}, flags...)...)

	f.MustRun(exec.Command("go", "build", "-o", f.Dir, "../../test/age-plugin-soft"))
	f.Env = []string{"PATH=" + f.Dir + ":" + os.Getenv("PATH")}
	f.SetUp("m1", flags...)
	f.On("m1", "config", "check")
	f.On("m1", "key", "rotate")
	f.On("m1", "backup", "--mode", "hot")
	f.On("m1", "snapshot", "verify", "latest", "--kit", path, "-i", f.Identity())
	k, err := host.ReadKit(host.KitOptions{File: path})
	f.Check(err)
	k.Identity = []byte(f.Read(f.Identity()))
	text, err := k.Encode(nil)
	f.Check(err)
	f.Write(path, string(text))
	f.WantPrinted("m1", []string{"drill", "--kit", path}, "can be recovered with the kit")

	f.Env = nil
	f.WantExit(4, "age-plugin-soft: it is not installed", "m1", "drill", "--kit", path)
	if out, _, code := f.Try("m1", "config", "check"); code != 2 || !strings.Contains(out, "age-plugin-soft") {
		t.Errorf("config check without the plugin: exit %d\n%s", code, out)
	}
}
