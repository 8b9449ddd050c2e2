package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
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

// fault is a condition that takes the only manager out of service.
type fault struct {
	name, code string
	// make runs while dockerd is stopped. The test then tries to start dockerd, unless stopped is set.
	make    func(f *fixture)
	stopped bool
	says    string // part of the evidence
	fix     int    // the index of the fix to follow
	newLab  bool   // the next fault needs a new lab
}

func faults() []fault {
	return []fault{
		{name: "data-root", code: "data-root-moved", make: (*fixture).moveDataRoot, says: "Set data-root back", newLab: true},
		{name: "stopped", code: "engine-stopped", make: func(*fixture) {}, stopped: true, says: "Daemon shutdown complete"},
		{name: "syntax error", code: "config-invalid", make: func(f *fixture) { f.breakDaemonJSON("{\n,}") }, says: "daemon.json, line 2"},
		{name: "unknown option", code: "config-invalid", make: func(f *fixture) { f.breakDaemonJSON(`{"nope": 1}`) }, says: "option: nope"},
		{name: "live-restore", code: "live-restore", make: func(f *fixture) { f.setDaemonOption(`"live-restore": true`) }, says: "incompatible with swarm mode"},
		{name: "userns-remap", code: "data-root-moved", make: (*fixture).remapUsers, says: "data/200000.200000"},
		{name: "hung", code: "engine-hung", make: (*fixture).freeze, stopped: true, says: "does not answer"},
		{name: "tasks.db with zeros", code: "tasks-db-damaged", make: func(f *fixture) { f.resizeTasksDB(8192, 1<<20) }, says: "panic"},
		{name: "tasks.db oversized", code: "tasks-db-oversized", make: func(f *fixture) { f.resizeTasksDB(tasksdb.MaxSize + 1) }, says: "268 MB"},
		{name: "leads without its address", code: "address-gone", make: func(f *fixture) { f.readdress("10.99.0.59") }, says: "m1        leader"},
		{name: "address late", code: "address-late", make: (*fixture).startBeforeAddress, says: "cannot assign requested address"},
		{name: "address gone", code: "address-gone", make: func(f *fixture) { f.readdress("10.99.0.60") }, says: "cannot assign requested address"},
		{name: "clock", code: "certificate-not-yet-valid", make: (*fixture).postdate, says: "The clock of this host"},
		{name: "expired", code: "certificate-expired", make: func(f *fixture) { f.date("m1", f.clusterOf("m1"), time.Now().Add(-time.Minute)) }, says: "It is valid from"},
		{name: "unknown", code: "engine-error", make: func(f *fixture) { f.write(f.swarmFile("docker-state.json"), "") }, says: "unexpected end of JSON input", fix: 2},
		{name: "moved for good", code: "address-gone", make: func(f *fixture) { f.readdress("10.99.0.61") }, says: "10.99.0.61 (eth0)", fix: 1},
	}
}

// TestCauses injects each fault on the oldest and the newest Docker Engine, and repairs it with only
// the commands that status prints.
func TestCauses(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	// Docker 29 refuses userns-remap together with the containerd image store, which the lab enables.
	for name, dockerd := range map[string]string{"installed": "", "28": labtest.Engine(t, "28")} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, acked := newCausesLab(t, dockerd)
			for _, c := range faults() {
				repaired := t.Run(c.name, func(t *testing.T) {
					g := f.with(t)
					g.testCause(c)
					g.wantServing(acked)
				})
				if !repaired || c.newLab {
					f, acked = newCausesLab(t, dockerd)
				}
			}
			t.Run("torn WAL", func(t *testing.T) { f.with(t).testTornWAL() })
			t.Run("disk full", func(t *testing.T) { // in a lab of its own, because the disk stays small
				f, acked := newCausesLab(t, dockerd)
				f.testCause(fault{code: "disk-full", make: (*fixture).fillWithLog, says: "no space left on device"})
				f.wantServing(acked)
			})
		})
	}
}

// TestQuorumCauses has the causes that need other managers.
func TestQuorumCauses(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	engines := labtest.Engines(t)
	for name, dockerd := range map[string]string{"installed": "", "newest": engines[len(engines)-2]} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, lab.Options{Dockerd: dockerd, Managers: 3})
			f.populate("m1")
			acked := f.secrets("m1", "acked", 1)
			f.testQuorumLostCause()
			f.wantServing(acked)
			f.testNoLeaderCause()
			f.wantServing(acked)
		})
	}
}

// testQuorumLostCause follows the printed advice to the other managers, which report a different
// cause.
func (f *fixture) testQuorumLostCause() {
	f.stop("m2")
	f.stop("m3")
	out := f.wantCause("m1", "quorum-lost", "`swarmdr status` on each")
	down := regexp.MustCompile(`(m\d) does not answer at`).FindAllStringSubmatch(out, -1)
	if len(down) != 2 {
		f.Fatalf("status names these managers: %v", down)
	}
	for _, m := range down {
		f.followFix(m[1], f.wantCause(m[1], "engine-stopped", "Start dockerd"), 0)
	}
}

// testNoLeaderCause closes the port of m1, which still reaches the others.
func (f *fixture) testNoLeaderCause() {
	f.cutPort("m1")
	f.wantCause("m1", "no-leader", "port 2377")
	require.Eventually(f, "status on m2 names the manager that it does not reach", func() error {
		if out, _ := f.shell("m2", "swarmdr status"); !regexp.MustCompile(`m1 .*unreachable`).MatchString(out) || strings.Contains(out, "quorum-lost") {
			return errors.New("it does not, or refers to quorum-lost")
		}
		return nil
	})
	f.filter("m1", "-D", "INPUT", "1")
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
	f.followFix("m1", f.wantCause("m1", c.code, c.says), c.fix)
}

// wantCause returns what status prints. Only the cause quorum-lost may refer to that runbook.
func (f *fixture) wantCause(node, code, says string) string {
	f.Helper()
	require.Eventually(f, "quorum names the cause "+code, func() error {
		if causes := f.causes(node, "quorum"); len(causes) == 0 || causes[0].Code != code {
			return fmt.Errorf("it names %+v", causes)
		}
		return nil
	})
	out, _ := f.shell(node, "swarmdr status")
	if !strings.HasPrefix(out, "Cause ") || !strings.Contains(out, says) || strings.Contains(out, "quorum-lost") != (code == "quorum-lost") {
		f.Fatalf("status should begin with the cause, show %q, and refer to quorum-lost only if that is the cause", says)
	}
	return out
}

func (f *fixture) causes(node, command string) []cause.Cause {
	f.Helper()
	var result struct{ Causes []cause.Cause }
	if out, _, _ := f.try(node, command, "-o", "json"); out != "" {
		f.decode(out, &result)
	}
	return result.Causes
}

// followFix runs the commands of a fix of the first cause, and the one that a plan prints.
func (f *fixture) followFix(node, status string, fix int) {
	f.Helper()
	first, _, _ := strings.Cut(status, "\nRunbook ")
	fixes := regexp.MustCompile(`\n(Fix|Or) `).Split(first, -1)[1:]
	for _, command := range regexp.MustCompile(`(?m)^ +\$ (.*)$`).FindAllStringSubmatch(fixes[fix], -1) {
		if _, run, found := strings.Cut(f.succeed(node, command[1]), "\nTo run this plan: "); found {
			run, _, _ = strings.Cut(run, "\n")
			f.succeed(node, run)
		}
	}
}

func (f *fixture) wantServing(acked []string) {
	f.Helper()
	f.waitFor("the swarm runs its service, and no cause is left", func() bool {
		_, err := f.client("m1").ServiceInspect(f.Context(), "web", client.ServiceInspectOptions{})
		return err == nil && f.tasks("m1") > 0 && len(f.causes("m1", "status")) == 0
	})
	f.wantSecrets("m1", acked)
}

func (f *fixture) daemonJSON() string { return filepath.Join(f.node("m1").Dir(), "daemon.json") }

func (f *fixture) swarmFile(name string) string { return filepath.Join(f.node("m1").SwarmDir(), name) }

// fakeProgram replaces a program that is interactive, or would change the test machine.
func (f *fixture) fakeProgram(name, script string) {
	f.check(os.WriteFile(filepath.Join(f.dir, name), []byte("#!/bin/sh\n"+script+"\n"), 0o700))
}

// breakDaemonJSON also installs a fake editor that corrects the file.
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
	f.unsetSwarmDir()
	f.write(filepath.Join(f.dir, "ids"), "nobody:200000:65536\nnogroup:200000:65536\n")
	for dir := f.node("m1").Dir(); len(dir) > len(os.TempDir()); dir = filepath.Dir(dir) {
		f.check(os.Chmod(dir, 0o711)) // for the remapped root
	}
	f.succeed("m1", "unshare -m sh -ec 'mount --bind ids /etc/subuid; mount --bind ids /etc/subgid; swarmdr lab start --dir "+f.lab.Dir()+" m1'")
}

func (f *fixture) unsetSwarmDir() {
	config := f.node("m1").ConfigFile()
	f.write(config, regexp.MustCompile(`(?m)^swarm_dir:.*\n`).ReplaceAllString(f.read(config), ""))
}

// moveDataRoot leaves a data root that only an earlier backup knows. A later backup must not make
// swarmdr forget it.
func (f *fixture) moveDataRoot() {
	f.unsetSwarmDir()
	backup := "swarmdr backup --mode hot --store file://" + f.dir + "/store --recipient " + f.recipient
	f.succeed("m1", backup)
	f.setDaemonOption(fmt.Sprintf(`"data-root": %q`, f.node("m1").DataRoot()+"-new"))
	f.start("m1")
	f.shell("m1", backup)
}

func (f *fixture) freeze() {
	f.start("m1")
	f.wantServing(nil)
	f.signal(syscall.SIGSTOP, "m1")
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

// postdate simulates a clock that is behind, since a test must not set the machine's clock. Its fake
// timedatectl waits until the certificate is valid.
func (f *fixture) postdate() {
	valid := time.Now().Add(12 * time.Second)
	f.date("m1", f.clusterOf("m1"), valid.Add(90*24*time.Hour))
	f.fakeProgram("timedatectl", fmt.Sprintf("while [ $(date +%%s) -le %d ]; do sleep 0.2; done", valid.Unix()))
}

// fillWithLog moves the data root to a small disk, and fills that with the log of a container.
// The swarm node cannot start, because it has to create tasks.db, and the hard links keep dockerd
// from freeing any space.
func (f *fixture) fillWithLog() {
	root, id := f.node("m1").DataRoot(), strings.Repeat("ab", 32)
	f.succeed("m1", fmt.Sprintf("rm -f %[1]s/swarm/raft/*/*.tmp && cp -a %[1]s %[1]s.old && mount -t tmpfs -o size=400m tmpfs %[1]s && cp -a %[1]s.old/. %[1]s", root))
	f.succeed("m1", fmt.Sprintf("cd %s && rm swarm/%s && mkdir .links && cp -al * .links", root, tasksdb.File))
	f.Cleanup(func() { f.check(os.RemoveAll(filepath.Join(root, ".links"))) })
	dir := filepath.Join(root, "containers", id)
	f.check(os.MkdirAll(dir, 0o700))
	f.fill(filepath.Join(dir, id+"-json.log"))
}

// testTornWAL needs a generated log. These Docker Engine versions repair a torn last record
// themselves, but not a log that ends before the commit index of its raft snapshot.
func (f *fixture) testTornWAL() {
	var e swarmgen.Expect
	f.testCause(fault{code: "wal-torn", says: "is out of range", make: func(f *fixture) { e = f.plant(repairCase{damage: commitBehind}, false) }})
	f.wantListed(e)
}
