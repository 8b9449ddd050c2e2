package recovery_test

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestKitRecoveryKilled recovers m1's snapshot on m2 with an encrypted kit. The run is killed before
// and after the swap, finishes, and runs once more.
func TestKitRecoveryKilled(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 2, Autolock: true})
	configs, path, passphrase := f.BareConfigs(), filepath.Join(f.Dir, "kit.txt"), filepath.Join(f.Dir, "passphrase")
	f.Write(passphrase, "correct horse\n")
	secrets := f.Secrets("m1", "kept", 1)
	f.SetUp("m1", "--store", f.Store(), "--new-kit", path, "--kit-passphrase-file", passphrase)
	f.LoseWithSettings(configs)

	f.WantExit(4, "passphrase", "m2", "recover", "plan", "--kit", path)
	flags := []string{"--kit", path, "--kit-passphrase-file", passphrase}
	f.WantPrinted("m2", append([]string{"recover", "plan"}, flags...), "--manager m1=ssh://root@ADDRESS_M1", f.Node("m1").Address.String())
	flags = append(flags, f.ManagerFlags([]string{"m1"})...)
	var p e2e.PlanJSON
	f.Decode(f.On("m2", append([]string{"recover", "plan", "-o", "json"}, flags...)...), &p)
	run := append([]string{"recover", "run", "--confirm", p.Token}, flags...)
	for _, step := range []string{"next to the swarm directory", "start dockerd"} {
		r := f.Begin("m2", run...)
		r.Says(step)
		r.Killed()
	}
	out := f.On("m2", run...)
	if last := out[strings.LastIndex(strings.TrimSpace(out), "\n"):]; !strings.Contains(last, "`swarmdr setup") || !strings.Contains(last, "m1") {
		t.Errorf("the last line does not name the next step:\n%s", out)
	}
	var journal struct{ Plan e2e.PlanJSON }
	f.Decode(f.On("m2", append(run, "-o", "json")...), &journal)
	if journal.Plan.Token != p.Token {
		t.Errorf("the second run has the token %q", journal.Plan.Token)
	}
	f.WantSecrets("m2", secrets)
	f.On("m2", "backup", "--mode", "hot")
}

// TestKitOnTheSurvivor keeps a write that no backup has, and gives the survivor the place of the lost manager.
func TestKitOnTheSurvivor(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 2, Autolock: true})
	path := filepath.Join(f.Dir, "kit.txt")
	f.SetUp("m1", "--store", f.Store(), "--new-kit", path)
	secrets := f.Secrets("m1", "after-the-backup", 1)
	f.Kill("m2")

	flags := []string{"--kit", path, "--manager", "m2=" + f.Node("m1").DockerHost()}
	run := append([]string{"recover", "run", "--confirm", f.Plan("m1", flags).Token}, flags...)
	f.On("m1", run...)
	f.On("m1", run...)
	f.WantSecrets("m1", secrets)
}

// TestKitRecoveryWithOwnKey recovers to an index, with an unlock key that setup does not keep in
// its own file, or does not store.
func TestKitRecoveryWithOwnKey(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	for _, name := range []string{"separate", "protected"} {
		t.Run(name, func(t *testing.T) {
			f := e2e.NewFixture(t, lab.Options{Managers: 1, Autolock: true})
			configs, path, key := f.BareConfigs(), filepath.Join(f.Dir, "kit.txt"), filepath.Join(f.Dir, "key")
			f.Write(key, f.UnlockKey())
			flags, how := []string{"--kit", path}, []string{"--unlock-key-command", "cat " + key}
			if name == "separate" {
				how = []string{"--separate-unlock-key"}
			}
			secrets := f.Secrets("m1", "kept", 1)
			f.SetUp("m1", append(how, "--store", f.Store(), "--new-kit", path)...)
			var before struct{ Contents struct{ Index int } }
			f.Decode(f.On("m1", "snapshot", "show", "latest", "-o", "json"), &before)
			f.Secrets("m1", "later", 1)
			f.On("m1", "backup", "--mode", "hot")
			f.LoseWithSettings(configs)
			if name == "separate" {
				f.WantExit(4, "unlock key", "m1", "recover", "plan", "--kit", path)
				flags = append(flags, "--unlock-key-file", key)
			}
			flags = append(flags, "--at", strconv.Itoa(before.Contents.Index))
			run := slices.Concat([]string{"recover", "run", "--confirm", f.Plan("m1", flags).Token}, flags)
			if name == "protected" {
				f.WantPrinted("m1", append([]string{"recover", "plan"}, flags...), "Add --unlock-key-command")
				f.WantExit(1, "the swarm is recovered", "m1", run...)
				f.Kill("m1")
				f.On("m1", "recover", "rollback", "--confirm", run[3], "--kit", path)
				flags = append(flags, how...)
				run = slices.Concat([]string{"recover", "run", "--confirm", f.Plan("m1", flags).Token}, flags)
			}
			f.On("m1", run...)
			f.WantSecrets("m1", secrets)
			f.On("m1", "backup", "--mode", "hot")
			if stored := f.LoadConfig(f.Node("m1").ConfigFile()).Kit.StoreUnlockKey; stored != (name != "separate") {
				t.Errorf("store_unlock_key is %v after the recovery", stored)
			}
		})
	}
}

// TestKitRecoveryOnRenamedHosts needs neither --fenced nor --any-signer, also without autolock.
func TestKitRecoveryOnRenamedHosts(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 2})
	path, secrets := filepath.Join(f.Dir, "kit.txt"), f.Secrets("m1", "kept", 1)
	f.SetUp("m1", "--store", f.Store(), "--new-kit", path)
	f.Renew(f.Managers()...)
	for _, name := range f.Managers() {
		f.Check(e2e.SetHostname(filepath.Join(f.Node(name).Dir(), "uts"), "new-"+name))
	}
	f.WantPrinted("m2", []string{"recover", "plan", "--kit", path, "--manager", "new-m1=" + f.Node("m1").DockerHost()}, "--manager m1=ssh://", "To give each node a host")
	flags := append(f.ManagerFlags([]string{"m1"}), "--kit", path)
	if out := f.On("m2", append([]string{"recover", "run", "--confirm", f.Plan("m2", flags).Token}, flags...)...); !strings.Contains(out, "backups of new-m1, log in there and run `swarmdr setup`") {
		t.Errorf("the next step is missing:\n%s", out)
	}
	f.WantSecrets("m2", secrets)
}
