package e2e

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/docs/runbooks"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookTests are all runbooks, each with the test that follows it on a real
// swarm.
func runbookTests() map[string]func(*testing.T) {
	return map[string]func(*testing.T){
		"accidental-removal":   runbookAccidentalRemoval,
		"agent-down":           runbookAgentDown,
		"all-managers-lost":    runbookAllManagersLost,
		"backup-failing":       runbookBackupFailing,
		"ca-certificate":       runbookCACertificate,
		"certificates-expired": runbookCertificatesExpired,
		"data-lost":            runbookDataLost,
		"disk-full":            runbookDiskFull,
		"engine-down":          runbookEngineDown,
		"engine-upgrade":       runbookEngineUpgrade,
		"locked-after-reboot":  runbookLockedAfterReboot,
		"maintenance":          runbookMaintenance,
		"manager-broken":       runbookManagerBroken,
		"manager-replaced":     runbookManagerReplaced,
		"new-addresses":        runbookNewAddresses,
		"only-server":          runbookOnlyServer,
		"quorum-lost":          runbookQuorumLost,
		"ransomware":           runbookRansomware,
		"rehearsal":            runbookRehearsal,
		"replace-host":         runbookReplaceHost,
		"service-held":         runbookServiceHeld,
		"snapshot-bad":         runbookSnapshotBad,
		"split-brain":          runbookSplitBrain,
		"too-few-managers":     runbookTooFewManagers,
		"torn-wal":             runbookTornWAL,
		"unlock-key-lost":      runbookUnlockKeyLost,
		"unlock-key-rotated":   runbookUnlockKeyRotated,
		"worker-lost":          runbookWorkerLost,
	}
}

func TestRunbook(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	if run := flag.Lookup("test.run").Value.String(); !strings.Contains(run, "/") {
		t.Cleanup(func() { wantAllSeen(t) })
	}
	tests := runbookTests()
	for _, name := range runbooks.Names() {
		if tests[name] == nil {
			t.Errorf("no test follows the runbook %s", name)
			continue
		}
		t.Run(name, tests[name])
	}
	for name := range tests {
		if !slices.Contains(runbooks.Names(), name) {
			t.Errorf("there is no runbook %s", name)
		}
	}
}

// runbook follows a runbook verbatim on the hosts of a lab. It replaces the placeholders in capitals,
// such as TOKEN with the token of the latest plan. It also replaces systemctl, because the hosts have
// no systemd. They have no sshd either, so MANAGERS and SERVING name dockerd sockets (ssh:// is tested
// in package engine).
type runbook struct {
	*fixture
	name  string
	here  string              // the default host for a block
	words map[string]string   // values of the placeholders
	hosts map[string][]string // by the text after "# on"
	notes []*note
}

// note has a test's settings for the lines of a section that have a given prefix.
type note struct {
	section, line string
	code          int    // the expected exit code
	before, after func() // the operator's manual steps, or nil
	said          []string
	flags         string // appended to the line
	skip          bool   // the runbook says that the line does not apply
	used          bool
	out           string // what it printed
}

// newRunbook creates a lab. The runbook is followed on the host named by here.
func newRunbook(t *testing.T, name, here string, o lab.Options) *runbook {
	t.Helper()
	f := newFixture(t, o)
	r := &runbook{fixture: f, name: name, here: here, words: map[string]string{}, hosts: map[string][]string{}}
	r.fakeSystemctl()
	for _, n := range f.lab.Nodes() {
		kind := "each " + string(n.Role)
		r.hosts[kind] = append(r.hosts[kind], n.Name)
	}
	r.words["STORE"], r.words["IDENTITY"], r.words["KEYFILE"] = f.store(), f.identity(), f.lab.UnlockKeyFile()
	return r
}

// backups has all hosts configured to back up to the store of this test.
func (r *runbook) backups() {
	r.Helper()
	for _, n := range r.lab.Nodes() {
		r.configure(n.Name, fmt.Sprintf("stores: [%s]\nrecipients: [%s]\n", r.store(), r.recipient))
	}
}

func (r *runbook) fakeSystemctl() {
	r.Helper()
	script := "#!/bin/sh -e\n" +
		"verb=$1; shift\n" +
		"for unit; do case $unit in docker|docker.service|docker.socket) ;; *) echo no unit $unit >&2; exit 5;; esac; done\n" +
		"engine() { " + exe + " lab $1 --dir " + r.lab.Dir() + " $(hostname); }\n" +
		"case $verb in start|stop) engine $verb;; restart) engine stop; engine start;; reset-failed) ;; *) exit 1;; esac\n"
	r.check(os.WriteFile(filepath.Join(r.dir, "systemctl"), []byte(script), 0o700))
}

// flags name these hosts, as MANAGERS and SERVING do.
func (r *runbook) flags(names ...string) string {
	r.Helper()
	var flags []string
	for _, name := range names {
		flags = append(flags, "--manager", name+"="+r.node(name).DockerHost())
	}
	return strings.Join(flags, " ")
}

// at returns the note for the lines of a section with this prefix. The caller sets its fields.
func (r *runbook) at(section, line string) *note {
	n := &note{section: section, line: line}
	r.notes = append(r.notes, n)
	return n
}
