package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"
	"filippo.io/age/plugin"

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
	f := newFixture(t, lab.Options{Managers: 1, Autolock: true})
	f.beforeSetup()
	path, bare := filepath.Join(f.dir, "kit.txt"), filepath.Join(f.dir, "bare.yaml")
	f.setUp("m1", "--store", f.store(), "--new-kit", path)
	k, err := host.ReadKit(host.KitOptions{File: path})
	f.check(err)
	f.write(f.identity(), string(k.Identity))
	f.wantPrinted("m1", []string{"drill", "-i", f.identity()}, "can be recovered if the unlock key of m1 survives", "swarmdr drill --kit FILE")

	f.write(bare, "state_dir: "+filepath.Join(f.dir, "state")+"\nhost: unix://"+f.dir+"/none.sock\n")
	f.wantPrinted("m1", []string{"drill", "--config", bare, "--kit", path}, "can be recovered with the kit", "used      the kit\n")
	f.write(bare, f.read(bare)+"drill: {identity_file: "+path+"}\n")
	var r drill.Report
	f.decode(f.on("m1", "drill", "--config", bare, "-o", "json"), &r)
	if r.Kind != drill.WithKit || len(r.ReliedOn) > 0 || r.Caution != "" {
		t.Errorf("a kit as the identity: %+v", r)
	}
	f.wantDrillRecords(k, "ok")

	f.on("m1", "backup", "--config", bare, "--host", f.node("m1").DockerHost(), "--mode", "hot", "--store", f.store(), "-r", f.recipient, "--unlock-key-file", f.lab.UnlockKeyFile())
	f.wantExit(5, "does not trust the newest backups", "m1", "drill", "-i", path)
	f.wantExit(5, "of m1", "m1", "drill", "--kit", path)
	f.wantDrillRecords(k, "failed ok")

	settings, _ := filepath.Glob(filepath.Join(f.storeDir(), kit.Prefix, k.Cluster, "settings.*"))
	for _, name := range settings {
		f.check(os.Remove(name))
	}
	if out, _, code := f.try("m1", "drill", "--kit", path); code == 0 || !strings.HasPrefix(out, "FAILED: read the settings") {
		t.Errorf("without settings: exit %d\n%s", code, out)
	}
}

// wantDrillRecords compares the subjects of the drill records, newest first.
func (f *fixture) wantDrillRecords(k *kit.Kit, want string) {
	f.Helper()
	ledger, err := kit.Read(f.Context(), file.New(f.storeDir()), k.Cluster, k.Verifier())
	f.check(err)
	var got []string
	for _, record := range ledger.Find(kit.Drill) {
		r, err := drill.Parse(record.Data)
		f.check(err)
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
	f := newFixture(t, lab.Options{Managers: 1, Autolock: true})
	f.beforeSetup()
	id, err := age.GenerateX25519Identity()
	f.check(err)
	path, recipient := filepath.Join(f.dir, "kit.txt"), plugin.EncodeRecipient("soft", []byte(id.Recipient().String()))
	f.write(f.identity(), plugin.EncodeIdentity("soft", []byte(id.String()))+"\n")
	flags := []string{"--store", f.store(), "--new-kit", path, "-r", recipient}
	f.wantExit(2, "age-plugin-soft: it is not installed", "m1", append([]string{"setup", "--no-agent"}, flags...)...)

	f.run(exec.Command("go", "build", "-o", f.dir, "../test/age-plugin-soft"))
	f.env = []string{"PATH=" + f.dir + ":" + os.Getenv("PATH")}
	f.setUp("m1", flags...)
	f.on("m1", "config", "check")
	f.on("m1", "key", "rotate")
	f.on("m1", "backup", "--mode", "hot")
	f.on("m1", "snapshot", "verify", "latest", "--kit", path, "-i", f.identity())
	k, err := host.ReadKit(host.KitOptions{File: path})
	f.check(err)
	k.Identity = []byte(f.read(f.identity()))
	text, err := k.Encode(nil)
	f.check(err)
	f.write(path, string(text))
	f.wantPrinted("m1", []string{"drill", "--kit", path}, "can be recovered with the kit")

	f.env = nil
	f.wantExit(4, "age-plugin-soft: it is not installed", "m1", "drill", "--kit", path)
	if out, _, code := f.try("m1", "config", "check"); code != 2 || !strings.Contains(out, "age-plugin-soft") {
		t.Errorf("config check without the plugin: exit %d\n%s", code, out)
	}
}
