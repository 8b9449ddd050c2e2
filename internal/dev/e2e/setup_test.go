package e2e

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// The hosts of a lab have no systemd, so these tests start the agents themselves.
// TestFirstHalfHour has setup do it.

type setupJSON struct {
	Changed            bool
	Identity, Snapshot string
	Recipients         []string
}

// beforeSetup takes the unlock key out of the configurations.
func (f *fixture) beforeSetup() {
	f.Helper()
	for _, name := range f.managers() {
		path := f.node(name).ConfigFile()
		f.write(path, regexp.MustCompile(`(?m)^unlock_key_file: .*\n`).ReplaceAllString(f.read(path), ""))
	}
}

func (f *fixture) setUp(node string, flags ...string) (r setupJSON) {
	f.Helper()
	f.decode(f.on(node, append([]string{"setup", "--no-agent", "-o", "json"}, flags...)...), &r)
	return r
}

func (f *fixture) loadConfig(path string) config.Config {
	f.Helper()
	cfg, err := config.Load(path)
	f.check(err)
	return cfg
}

// TestSetupInParallel sets up three managers at once, as Ansible does, without a recipient.
// They end with one identity, and trust each other's snapshots.
func TestSetupInParallel(t *testing.T) {
	f := newFixture(t, lab.Options{Managers: 3, Autolock: true})
	f.beforeSetup()
	a, runs, first := f.agents(), map[string]*running{}, ""
	flags := func(name, wait string) []string {
		return []string{"setup", "--no-agent", "-o", "json", "--store", f.store(), "--new-identity", filepath.Join(f.dir, name+".identity"), "--settings-wait", wait}
	}
	for _, name := range f.managers() {
		runs[name] = f.begin(name, flags(name, waitTimeout.String())...)
	}
	f.waitFor("one run has ended", func() bool {
		for name, r := range runs {
			if len(r.ended) > 0 {
				first = name
			}
		}
		return first != ""
	})
	others := f.others(first)
	f.wantExit(3, "another manager is already set up", others[0], flags(others[0], "0s")...)
	for _, name := range append([]string{first}, others...) {
		runs[name].wantDone()
		f.wantNo(runs[name].said.String())
		a.startAgent(name)
	}
	identity := filepath.Join(f.dir, first+".identity")
	if made, _ := filepath.Glob(filepath.Join(f.dir, "*.identity")); !slices.Equal(made, []string{identity}) {
		t.Fatalf("identities: %v, want only that of %s", made, first)
	}
	for name, run := range runs {
		var r setupJSON
		f.decode(run.out.String(), &r)
		f.on(first, "snapshot", "verify", r.Snapshot, "-i", identity)
		f.awaitBackupsInStatus(name)
	}
	f.setUp(first)
	if signers := f.loadConfig(f.node(first).ConfigFile()).TrustedSigners; len(signers) != 3 || f.setUp(first).Changed {
		t.Errorf("want three signers, and then no change: %v", signers)
	}
}

func (f *fixture) awaitBackupsInStatus(name string) {
	f.Helper()
	f.waitFor(name+" trusts all signers, and shows all backups", func() bool {
		out, _, _ := f.try(name, "status")
		return len(regexp.MustCompile(`(?m)^m\d .*, backup \d+ \w+ ago`).FindAllString(out, -1)) == 3 && strings.Contains(out, "\nNext ")
	})
}

// TestSetupFlags gives setup each of its flags, wrong answers, and answers at a terminal.
func TestSetupFlags(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newFixture(t, lab.Options{Managers: 1, Workers: 1, Autolock: true})
	f.beforeSetup()
	f.env = []string{"HOME=" + f.dir}
	t.Run("nothing is written", func(t *testing.T) { f.with(t).testSetupWritesNothing() })
	t.Run("questions", func(t *testing.T) { f.with(t).testSetupQuestions() })
	t.Run("changes", func(t *testing.T) { f.with(t).testSetupChanges() })
}

func (f *fixture) testSetupWritesNothing() {
	credentials := filepath.Join(f.dir, "credentials")
	f.write(credentials, "[default]\naws_access_key_id = a\naws_secret_access_key = "+canary+"\n")
	state := func() string {
		here, _ := fs.Glob(os.DirFS(f.dir), "*")
		there, _ := fs.Glob(os.DirFS(f.node("m1").Dir()), "*")
		configs, _ := f.shell("m1", "docker config ls -q")
		return strings.Join(append(here, there...), " ") + f.read(f.node("m1").ConfigFile()) + configs
	}
	before := state()
	out := f.on("m1", "setup", "--no-agent", "--dry-run", "--store", "s3://bucket/prod", "--endpoint", "http://127.0.0.1:9", "--region", "north-1", "--credentials-file", credentials)
	f.wantNo(out)
	for _, want := range []string{"endpoint: http://127.0.0.1:9", "region: north-1", "s3-credentials, mode 0600, would be written", "(unlock key, not shown)", "(identity, not shown)"} {
		if !strings.Contains(out, want) {
			f.Errorf("no %q in\n%s", want, out)
		}
	}
	f.wantExit(2, "w1 is a worker", "w1", "setup", "--no-agent")
	f.wantExit(2, "needs a store for the backups", "m1", "setup", "--no-agent")
	f.wantExit(2, "s3://BUCKET", "m1", "setup", "--no-agent", "--store", "backups")
	f.wantExit(6, "not a directory", "m1", "setup", "--no-agent", "--store", "file://"+credentials+"/below")
	good := []string{"setup", "--no-agent", "--store", f.store()}
	f.wantExit(2, "apply only to S3 stores", "m1", append(good, "--region", "north-1")...)
	f.wantExit(2, "credentials", "m1", append(good, "--notify-urls-file", credentials)...)
	f.wantExit(2, "drill.identity_file", "m1", append(good, "--schedule", "drill")...)
	f.wantExit(4, credentials, "m1", append(good, "--unlock-key-file", credentials)...)
	f.wantExit(4, "does not print the swarm's current key", "m1", append(good, "--unlock-key-command", "echo SWMKEY-1-"+strings.Repeat("A", 43))...)
	if after := state(); after != before {
		f.Errorf("before:\n%s\nafter:\n%s", before, after)
	}
}

func (f *fixture) testSetupQuestions() {
	term, cmd := openTerminal(f.T), f.command("m1", "setup", "--no-agent")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = term.tty, term.tty, term.tty
	f.check(cmd.Start())
	for _, turn := range [][2]string{
		{"Store [", f.storeDir()}, {"Public key [", ""}, {"yes or no [", "yes"},
		{"Notification URL [", "ops@example.net"}, {"is not valid", "generic+http://127.0.0.1:9/hook"},
		{"yes, no or external [", "external"},
	} {
		f.waitFor("it asks "+turn[0], func() bool { return strings.Contains(term.written(), turn[0]) })
		_, err := term.master.WriteString(turn[1] + "\n")
		f.check(err)
	}
	err := cmd.Wait()
	f.Log(term.written())
	f.check(err)
	if cfg := f.loadConfig(f.node("m1").ConfigFile()); !cfg.UnlockAtStart || cfg.Stores[0].URL != f.store() || f.read(cfg.Notify.URLsFile) != "generic+http://127.0.0.1:9/hook\n" {
		f.Errorf("the answers are not in %+v", cfg)
	}
	f.wantPrinted("m1", []string{"volume", "policy"}, "external")
	f.on("m1", "snapshot", "verify", "latest", "-i", filepath.Join(f.dir, "swarmdr-identity.txt"))
}

func (f *fixture) testSetupChanges() {
	path, keyFile, list := filepath.Join(f.dir, "other.yaml"), filepath.Join(f.dir, "keys/unlock"), filepath.Join(f.dir, "recipients")
	host := f.node("m1").DockerHost()
	f.write(path, strings.Replace(f.read(f.node("m1").ConfigFile()), host, "unix://"+f.dir+"/none.sock", 1))
	f.write(list, f.recipient+"\n")
	f.write(list+".urls", "generic+http://127.0.0.1:9/other\n")
	f.env = append(f.env, "DOCKER_HOST=")
	old := f.loadConfig(path).Recipients
	for _, c := range []struct {
		flags []string
		holds func(config.Config) bool
	}{
		{[]string{"--host", host}, func(c config.Config) bool { return c.Host == host }},
		{[]string{"--recipients-file", list}, func(c config.Config) bool { return slices.Equal(c.Recipients, []string{f.recipient}) }},
		{[]string{"--recipient", old[0]}, func(c config.Config) bool { return slices.Equal(c.Recipients, old) }},
		{[]string{"--store", f.store(), "--store", f.store() + "2"}, func(c config.Config) bool { return len(c.Stores) == 2 }},
		{[]string{"--schedule", "hot,cold"}, func(c config.Config) bool { return len(c.Schedules) == 2 && c.Schedules[1].Once }},
		{[]string{"--metrics-textfile", list + ".prom"}, func(c config.Config) bool { return c.Metrics.Textfile == list+".prom" }},
		{[]string{"--notify-urls-file", list + ".urls"}, func(c config.Config) bool { return f.read(c.Notify.URLsFile) == f.read(list+".urls") }},
		{[]string{"--unlock-at-start=false"}, func(c config.Config) bool { return !c.UnlockAtStart }},
		{[]string{"--unlock-key-command", "cat " + f.lab.UnlockKeyFile()}, func(c config.Config) bool { return c.UnlockKeyFile == "" }},
		{[]string{"--unlock-key-file", keyFile}, func(c config.Config) bool { return c.UnlockKeyFile == keyFile }},
	} {
		flags := append(c.flags, "--config", path)
		once, twice := f.setUp("m1", flags...), f.setUp("m1", flags...)
		if !c.holds(f.loadConfig(path)) || !once.Changed || twice.Changed || once.Snapshot != twice.Snapshot {
			f.Errorf("%s: %+v, then %+v\n%s", c.flags, once, twice, f.read(path))
		}
	}
}
