package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// loseWithSettings replaces the managers by hosts with these configurations, and no state.
func (f *fixture) loseWithSettings(configs map[string]string) {
	f.Helper()
	f.renew(f.managers()...)
	for name, text := range configs {
		path := f.node(name).ConfigFile()
		cfg := f.loadConfig(path)
		f.check(os.RemoveAll(cfg.StateDir))
		f.check(os.RemoveAll(cfg.UnlockKeyFile))
		f.write(path, text)
	}
}

func (f *fixture) bareConfigs() map[string]string {
	f.beforeSetup()
	configs := map[string]string{}
	for _, name := range f.managers() {
		configs[name] = f.read(f.node(name).ConfigFile())
	}
	return configs
}

// TestKitRecoveryKilled recovers m1's snapshot on m2 with an encrypted kit. The run is killed before
// and after the swap, finishes, and runs once more.
func TestKitRecoveryKilled(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newFixture(t, lab.Options{Managers: 2, Autolock: true})
	configs, path, passphrase := f.bareConfigs(), filepath.Join(f.dir, "kit.txt"), filepath.Join(f.dir, "passphrase")
	f.write(passphrase, "correct horse\n")
	secrets := f.secrets("m1", "kept", 1)
	f.setUp("m1", "--store", f.store(), "--new-kit", path, "--kit-passphrase-file", passphrase)
	f.loseWithSettings(configs)

	f.wantExit(4, "passphrase", "m2", "recover", "plan", "--kit", path)
	flags := []string{"--kit", path, "--kit-passphrase-file", passphrase}
	f.wantPrinted("m2", append([]string{"recover", "plan"}, flags...), "--manager m1=ssh://root@"+f.node("m1").Address.String())
	flags = append(flags, f.managerFlags([]string{"m1"})...)
	var p planJSON
	f.decode(f.on("m2", append([]string{"recover", "plan", "-o", "json"}, flags...)...), &p)
	run := append([]string{"recover", "run", "--confirm", p.Token}, flags...)
	for _, step := range []string{"next to the swarm directory", "start dockerd"} {
		r := f.begin("m2", run...)
		r.says(step)
		r.killed()
	}
	out := f.on("m2", run...)
	if last := out[strings.LastIndex(strings.TrimSpace(out), "\n"):]; !strings.Contains(last, "`swarmdr setup") || !strings.Contains(last, "m1") {
		t.Errorf("the last line does not name the next step:\n%s", out)
	}
	var journal struct{ Plan planJSON }
	f.decode(f.on("m2", append(run, "-o", "json")...), &journal)
	if journal.Plan.Token != p.Token {
		t.Errorf("the second run has the token %q", journal.Plan.Token)
	}
	f.wantSecrets("m2", secrets)
	f.on("m2", "backup", "--mode", "hot")
}

// TestKitRecoveryWithOwnKey recovers to an index, with an unlock key that setup does not keep in
// its own file, or does not store.
func TestKitRecoveryWithOwnKey(t *testing.T) {
	tier.Need(t, tier.E2E)
	for _, name := range []string{"separate", "protected"} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, lab.Options{Managers: 1, Autolock: true})
			configs, path, key := f.bareConfigs(), filepath.Join(f.dir, "kit.txt"), filepath.Join(f.dir, "key")
			f.write(key, f.unlockKey())
			flags, how := []string{"--kit", path}, []string{"--unlock-key-command", "cat " + key}
			if name == "separate" {
				how = []string{"--separate-unlock-key"}
			}
			secrets := f.secrets("m1", "kept", 1)
			f.setUp("m1", append(how, "--store", f.store(), "--new-kit", path)...)
			var before struct{ Contents struct{ Index int } }
			f.decode(f.on("m1", "snapshot", "show", "latest", "-o", "json"), &before)
			f.secrets("m1", "later", 1)
			f.on("m1", "backup", "--mode", "hot")
			f.loseWithSettings(configs)
			if name == "separate" {
				f.wantExit(4, "unlock key", "m1", "recover", "plan", "--kit", path)
				flags = append(flags, "--unlock-key-file", key)
			}
			flags = append(flags, "--at", strconv.Itoa(before.Contents.Index))
			run := slices.Concat([]string{"recover", "run", "--confirm", f.plan("m1", flags).Token}, flags)
			if name == "protected" {
				f.wantPrinted("m1", append([]string{"recover", "plan"}, flags...), "Add --unlock-key-command")
				f.wantExit(1, "the swarm is recovered", "m1", run...)
				f.kill("m1")
				f.on("m1", "recover", "rollback", "--confirm", run[3], "--kit", path)
				flags = append(flags, how...)
				run = slices.Concat([]string{"recover", "run", "--confirm", f.plan("m1", flags).Token}, flags)
			}
			f.on("m1", run...)
			f.wantSecrets("m1", secrets)
			f.on("m1", "backup", "--mode", "hot")
			if stored := f.loadConfig(f.node("m1").ConfigFile()).Kit.StoreUnlockKey; stored != (name != "separate") {
				t.Errorf("store_unlock_key is %v after the recovery", stored)
			}
		})
	}
}

// TestKitRecoveryOnRenamedHosts needs neither --fenced nor --any-signer, also without autolock.
func TestKitRecoveryOnRenamedHosts(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newFixture(t, lab.Options{Managers: 2})
	path, secrets := filepath.Join(f.dir, "kit.txt"), f.secrets("m1", "kept", 1)
	f.setUp("m1", "--store", f.store(), "--new-kit", path)
	f.renew(f.managers()...)
	for _, name := range f.managers() {
		f.check(setHostname(filepath.Join(f.node(name).Dir(), "uts"), "new-"+name))
	}
	f.wantPrinted("m2", []string{"recover", "plan", "--kit", path, "--manager", "new-m1=" + f.node("m1").DockerHost()}, "--manager m1=ssh://", "Keep a name")
	flags := append(f.managerFlags([]string{"m1"}), "--kit", path)
	if out := f.on("m2", append([]string{"recover", "run", "--confirm", f.plan("m2", flags).Token}, flags...)...); !strings.Contains(out, "run `swarmdr setup` on new-m1") {
		t.Errorf("the next step is missing:\n%s", out)
	}
	f.wantSecrets("m2", secrets)
}
