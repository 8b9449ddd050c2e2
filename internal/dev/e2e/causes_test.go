package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/sys/tasksdb"
)

// fault is something that keeps the only manager from serving.
type fault struct {
	name, code string
	// make runs while dockerd is stopped. The test then tries to start dockerd, unless stopped is set.
	make    func(f *fixture)
	stopped bool
	says    string // part of the evidence
	fix     int    // the index of the fix to follow
}

func faults() []fault {
	return []fault{
		{name: "stopped", code: "engine-stopped", make: func(*fixture) {}, stopped: true, says: "Daemon shutdown complete"},
		{name: "syntax error", code: "config-invalid", make: func(f *fixture) { f.breakDaemonJSON("{\n,}") }, says: "daemon.json, line 2"},
		{name: "unknown option", code: "config-invalid", make: func(f *fixture) { f.breakDaemonJSON(`{"nope": 1}`) }, says: "option: nope"},
		{name: "live-restore", code: "live-restore", make: func(f *fixture) { f.setDaemonOption(`"live-restore": true`) }, says: "incompatible with swarm mode"},
		{name: "userns-remap", code: "data-root-moved", make: (*fixture).remapUsers, says: "data/200000.200000"},
		{name: "tasks.db with zeros", code: "tasks-db-damaged", make: func(f *fixture) { f.resizeTasksDB(8192, 1<<20) }, says: "panic"},
		{name: "tasks.db oversized", code: "tasks-db-oversized", make: func(f *fixture) { f.resizeTasksDB(tasksdb.MaxSize + 1) }, says: "268 MB"},
		{name: "leads without its address", code: "address-gone", make: func(f *fixture) { f.readdress("10.99.0.59") }, says: "m1        leader"},
		{name: "address late", code: "address-late", make: (*fixture).startBeforeAddress, says: "cannot assign requested address"},
		{name: "address gone", code: "address-gone", make: func(f *fixture) { f.readdress("10.99.0.60") }, says: "cannot assign requested address"},
		{name: "clock", code: "certificate-not-yet-valid", make: (*fixture).postdate, says: "The clock of this host"},
		{name: "expired", code: "certificate-expired", make: func(f *fixture) { f.date("m1", f.clusterOf("m1"), time.Now().Add(-time.Minute)) }, says: "It is valid from"},
		{name: "unknown", code: "engine-error", make: func(f *fixture) { f.write(f.swarmFile("docker-state.json"), "") }, says: "unexpected end of JSON input", fix: 2},
		{name: "disk full", code: "disk-full", make: (*fixture).fillWithLog, says: "-json.log"},
		{name: "moved for good", code: "address-gone", make: func(f *fixture) { f.readdress("10.99.0.61") }, says: "10.99.0.61 (eth0)", fix: 1},
	}
}

// TestCauses makes each fault on the oldest and the newest engine, and repairs it with nothing but
// the commands that status prints.
func TestCauses(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	engines := labtest.Engines(t)
	for name, dockerd := range map[string]string{"installed": "", "newest": engines[len(engines)-2]} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, acked := newCausesLab(t, dockerd)
			for _, c := range faults() {
				repaired := t.Run(c.name, func(t *testing.T) {
					g := f.with(t)
					g.testCause(c)
					g.wantServing(acked)
				})
				if !repaired {
					f, acked = newCausesLab(t, dockerd)
				}
			}
			t.Run("torn WAL", func(t *testing.T) { f.with(t).testTornWAL() })
		})
	}
}

func newCausesLab(t *testing.T, dockerd string) (f *fixture, acked []string) {
	f = newLoneFixture(t, lab.Options{Dockerd: dockerd})
	f.populate("m1")
	acked = f.secrets("m1", "acked", 1)
	f.wantServing(acked)
	return f, acked
}

func (f *fixture) testCause(c fault) {
	f.stop("m1")
	c.make(f)
	if !c.stopped {
		f.Logf("start: %v", f.lab.Start(f.Context(), "m1"))
	}
	require.Eventually(f, "quorum names the cause "+c.code, func() error {
		if causes := f.causes("quorum"); len(causes) == 0 || causes[0].Code != c.code {
			return fmt.Errorf("it names %+v", causes)
		}
		return nil
	})
	out, _ := f.shell("m1", "swarmdr status")
	if !strings.HasPrefix(out, "Cause ") || !strings.Contains(out, c.says) || strings.Contains(out, "quorum-lost") {
		f.Fatalf("status should begin with the cause, show %q, and not refer to quorum-lost", c.says)
	}
	f.followFix(out, c.fix)
}

func (f *fixture) causes(command string) []cause.Cause {
	f.Helper()
	var result struct{ Causes []cause.Cause }
	if out, _, _ := f.try("m1", command, "-o", "json"); out != "" {
		f.decode(out, &result)
	}
	return result.Causes
}

// followFix runs the commands of a fix of the first cause, and the one that a plan prints.
func (f *fixture) followFix(status string, fix int) {
	f.Helper()
	first, _, _ := strings.Cut(status, "\nRunbook ")
	fixes := regexp.MustCompile(`\n(Fix|Or) `).Split(first, -1)[1:]
	for _, command := range regexp.MustCompile(`(?m)^ +\$ (.*)$`).FindAllStringSubmatch(fixes[fix], -1) {
		if _, run, found := strings.Cut(f.succeed("m1", command[1]), "\nTo do just this: "); found {
			run, _, _ = strings.Cut(run, "\n")
			f.succeed("m1", run)
		}
	}
}

func (f *fixture) wantServing(acked []string) {
	f.Helper()
	f.waitFor("the swarm runs its service, and no cause is left", func() bool {
		_, err := f.client("m1").ServiceInspect(f.Context(), "web", client.ServiceInspectOptions{})
		return err == nil && f.tasks("m1") > 0 && len(f.causes("status")) == 0
	})
	f.wantSecrets("m1", acked)
}

func (f *fixture) daemonJSON() string { return filepath.Join(f.node("m1").Dir(), "daemon.json") }

func (f *fixture) swarmFile(name string) string { return filepath.Join(f.node("m1").SwarmDir(), name) }

// fakeProgram is for the steps that need a person, or would change the test machine.
func (f *fixture) fakeProgram(name, script string) {
	f.check(os.WriteFile(filepath.Join(f.dir, name), []byte("#!/bin/sh\n"+script+"\n"), 0o700))
}

// breakDaemonJSON provides an editor that stands for the person who corrects the file.
func (f *fixture) breakDaemonJSON(text string) {
	f.fakeProgram("editor", fmt.Sprintf("echo '%s' >\"$1\"", f.read(f.daemonJSON())))
	f.env = []string{"EDITOR=editor"}
	f.write(f.daemonJSON(), text)
}

func (f *fixture) setDaemonOption(option string) {
	var old, added map[string]any
	f.decode(f.read(f.daemonJSON()), &old)
	f.decode("{"+option+"}", &added)
	maps.Copy(old, added)
	data, err := json.MarshalIndent(old, "", "  ")
	f.check(err)
	f.write(f.daemonJSON(), string(data))
}

// remapUsers starts dockerd in a mount namespace with subordinate IDs of its own. Without
// swarm_dir, swarmdr has to find the old directory.
func (f *fixture) remapUsers() {
	f.setDaemonOption(`"userns-remap": "nobody:nogroup"`)
	config := f.node("m1").ConfigFile()
	f.write(config, regexp.MustCompile(`(?m)^swarm_dir:.*\n`).ReplaceAllString(f.read(config), ""))
	f.write(filepath.Join(f.dir, "ids"), "nobody:200000:65536\nnogroup:200000:65536\n")
	for dir := f.node("m1").Dir(); len(dir) > len(os.TempDir()); dir = filepath.Dir(dir) {
		f.check(os.Chmod(dir, 0o711)) // for the remapped root
	}
	f.succeed("m1", "unshare -m sh -ec 'mount --bind ids /etc/subuid; mount --bind ids /etc/subgid; swarmdr lab start --dir "+f.lab.Dir()+" m1'")
}

func (f *fixture) resizeTasksDB(sizes ...int64) {
	for _, size := range sizes {
		f.check(os.Truncate(f.swarmFile(tasksdb.File), size))
	}
}

// startBeforeAddress has the manager listen on its address alone, which comes up too late.
func (f *fixture) startBeforeAddress() {
	addr := f.node("m1").Address.String()
	f.setListenAddr("m1", addr+":2377")
	f.succeed("m1", "ip address del "+addr+"/24 dev eth0")
	f.start("m1")
	f.addAddress("m1", addr+"/24")
}

func (f *fixture) readdress(addr string) {
	f.succeed("m1", "ip -4 address flush dev eth0 && ip address add "+addr+"/24 dev eth0")
}

// postdate stands for a clock that is behind, since a test must not set the machine's clock.
// Its timedatectl waits until the certificate is valid.
func (f *fixture) postdate() {
	valid := time.Now().Add(12 * time.Second)
	f.date("m1", f.clusterOf("m1"), valid.Add(90*24*time.Hour))
	f.fakeProgram("timedatectl", fmt.Sprintf("while [ $(date +%%s) -le %d ]; do sleep 0.2; done", valid.Unix()))
}

// fillWithLog moves the data root to a small disk, and fills that with the log of a container.
// By chance the manager then fails to start, or serves and cannot run its task.
func (f *fixture) fillWithLog() {
	root, id := f.node("m1").DataRoot(), strings.Repeat("ab", 32)
	f.succeed("m1", fmt.Sprintf("rm -f %[1]s/swarm/raft/*/*.tmp && cp -a %[1]s %[1]s.old && mount -t tmpfs -o size=400m tmpfs %[1]s && cp -a %[1]s.old/. %[1]s", root))
	dir := filepath.Join(root, "containers", id)
	f.check(os.MkdirAll(dir, 0o700))
	f.fill(filepath.Join(dir, id+"-json.log"))
}

// testTornWAL needs a generated log. These engines repair a torn last record themselves, but not
// a log that ends before the commit index of its raft snapshot.
func (f *fixture) testTornWAL() {
	var e swarmgen.Expect
	f.testCause(fault{code: "wal-torn", says: "is out of range", make: func(f *fixture) { e = f.plant(mendCase{damage: commitBehind}, false) }})
	f.wantListed(e)
}
