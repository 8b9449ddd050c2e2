package manual_test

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

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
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
	make    func(f *e2e.Fixture)
	stopped bool
	says    string // part of the evidence
	fix     int    // the index of the fix to follow
	newLab  bool   // the next fault needs a new lab
}

func faults() []fault {
	return []fault{
		{name: "data-root", code: "data-root-moved", make: moveDataRoot, says: "Set data-root back", newLab: true},
		{name: "stopped", code: "engine-stopped", make: func(*e2e.Fixture) {}, stopped: true, says: "Daemon shutdown complete"},
		{name: "syntax error", code: "config-invalid", make: func(f *e2e.Fixture) { breakDaemonJSON(f, "{\n,}") }, says: "daemon.json, line 2"},
		{name: "unknown option", code: "config-invalid", make: func(f *e2e.Fixture) { breakDaemonJSON(f, `{"nope": 1}`) }, says: "option: nope"},
		{name: "live-restore", code: "live-restore", make: func(f *e2e.Fixture) { setDaemonOption(f, `"live-restore": true`) }, says: "incompatible with swarm mode"},
		{name: "userns-remap", code: "data-root-moved", make: remapUsers, says: "data/200000.200000"},
		{name: "hung", code: "engine-hung", make: freeze, stopped: true, says: "does not answer"},
		{name: "tasks.db with zeros", code: "tasks-db-damaged", make: func(f *e2e.Fixture) { resizeTasksDB(f, 8192, 1<<20) }, says: "panic"},
		{name: "tasks.db oversized", code: "tasks-db-oversized", make: func(f *e2e.Fixture) { resizeTasksDB(f, tasksdb.MaxSize+1) }, says: "268 MB"},
		{name: "leads without its address", code: "address-gone", make: func(f *e2e.Fixture) { readdress(f, "10.99.0.59") }, says: "m1 leader"},
		{name: "address late", code: "address-late", make: startBeforeAddress, says: "cannot assign requested address"},
		{name: "address gone", code: "address-gone", make: func(f *e2e.Fixture) { readdress(f, "10.99.0.60") }, says: "cannot assign requested address"},
		{name: "clock", code: "certificate-not-yet-valid", make: postdate, says: "The clock of this host"},
		{name: "expired", code: "certificate-expired", make: func(f *e2e.Fixture) { f.Date("m1", f.ClusterOf("m1"), time.Now().Add(-time.Minute)) }, says: "It is valid from"},
		{name: "unknown", code: "engine-error", make: func(f *e2e.Fixture) { f.Write(swarmFile(f, "docker-state.json"), "") }, says: "unexpected end of JSON input", fix: 2},
		{name: "moved for good", code: "address-gone", make: func(f *e2e.Fixture) { readdress(f, "10.99.0.61") }, says: "10.99.0.61 (eth0)", fix: 1},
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
					g := f.With(t)
					testCause(g, c)
					wantServing(g, acked)
				})
				if !repaired || c.newLab {
					f, acked = newCausesLab(t, dockerd)
				}
			}
			t.Run("torn WAL", func(t *testing.T) { testTornWAL(f.With(t)) })
			t.Run("disk full", func(t *testing.T) { // in a lab of its own, because the disk stays small
				f, acked := newCausesLab(t, dockerd)
				testCause(f, fault{code: "disk-full", make: fillWithLog, says: "no space left on device"})
				wantServing(f, acked)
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
			f := e2e.NewFixture(t, lab.Options{Dockerd: dockerd, Managers: 3})
			f.Populate("m1")
			acked := f.Secrets("m1", "acked", 1)
			testQuorumLostCause(f)
			wantServing(f, acked)
			testNoLeaderCause(f)
			wantServing(f, acked)
		})
	}
}

// testQuorumLostCause follows the printed advice to the other managers, which report a different
// cause.
func testQuorumLostCause(f *e2e.Fixture) {
	f.Stop("m2")
	f.Stop("m3")
	out := wantCause(f, "m1", "quorum-lost", "`swarmdr status` on each")
	down := regexp.MustCompile(`(m\d) does not answer at`).FindAllStringSubmatch(out, -1)
	if len(down) != 2 {
		f.Fatalf("status names these managers: %v", down)
	}
	for _, m := range down {
		followFix(f, m[1], wantCause(f, m[1], "engine-stopped", "Start dockerd"), 0)
	}
}

// testNoLeaderCause closes the port of m1, which still reaches the others.
func testNoLeaderCause(f *e2e.Fixture) {
	f.CutPort("m1")
	wantCause(f, "m1", "no-leader", "port 2377")
	require.Eventually(f, "status on m2 names the manager that it does not reach", func() error {
		if out, _ := f.Shell("m2", "swarmdr status"); !regexp.MustCompile(`m1 .*unreachable`).MatchString(out) || strings.Contains(out, "quorum-lost") {
			return errors.New("it does not, or refers to quorum-lost")
		}
		return nil
	})
	f.Filter("m1", "-D", "INPUT", "1")
}

func newCausesLab(t *testing.T, dockerd string) (f *e2e.Fixture, acked []string) {
	f = e2e.NewLoneFixture(t, lab.Options{Dockerd: dockerd})
	f.Populate("m1")
	acked = f.Secrets("m1", "acked", 1)
	wantServing(f, acked)
	return f, acked
}

func testCause(f *e2e.Fixture, c fault) {
	f.Stop("m1")
	c.make(f)
	if !c.stopped {
		f.Logf("start: %v", f.Lab.Start(f.Context(), "m1"))
	}
	followFix(f, "m1", wantCause(f, "m1", c.code, c.says), c.fix)
}

// wantCause returns what status prints. Only the cause quorum-lost may refer to that runbook.
func wantCause(f *e2e.Fixture, node, code, says string) string {
	f.Helper()
	require.Eventually(f, "quorum names the cause "+code, func() error {
		if causes := causes(f, node, "quorum"); len(causes) == 0 || causes[0].Code != code {
			return fmt.Errorf("it names %+v", causes)
		}
		return nil
	})
	out, _ := f.Shell(node, "swarmdr status")
	if !regexp.MustCompile(`\A(.+\n)*\n?(To do .*\n(Details .*\n)?\n)?Cause `).MatchString(out) || !strings.Contains(out, says) || strings.Contains(out, "quorum-lost") != (code == "quorum-lost") {
		f.Fatalf("status should have the cause right after its verdict, show %q, and refer to quorum-lost only if that is the cause", says)
	}
	return out
}

func causes(f *e2e.Fixture, node, command string) []cause.Cause {
	f.Helper()
	var result struct{ Causes []cause.Cause }
	if out, _, _ := f.Try(node, command, "-o", "json"); out != "" {
		f.Decode(out, &result)
	}
	return result.Causes
}

// followFix runs the commands of a fix of the first cause, and the one that a plan prints.
func followFix(f *e2e.Fixture, node, status string, fix int) {
	f.Helper()
	first, _, _ := strings.Cut(status, "\nRunbook ")
	fixes := regexp.MustCompile(`\n(Fix|Or) `).Split(first, -1)[1:]
	for _, command := range regexp.MustCompile(`(?m)^ +\$ (.*)$`).FindAllStringSubmatch(fixes[fix], -1) {
		if _, run, found := strings.Cut(f.Succeed(node, command[1]), "\nTo run this plan:\n"); found {
			run, _, _ = strings.Cut(run, "\n")
			f.Succeed(node, run)
		}
	}
}

func wantServing(f *e2e.Fixture, acked []string) {
	f.Helper()
	f.WaitFor("the swarm runs its service, and no cause is left", func() bool {
		_, err := f.Client("m1").ServiceInspect(f.Context(), "web", client.ServiceInspectOptions{})
		return err == nil && f.Tasks("m1") > 0 && len(causes(f, "m1", "status")) == 0
	})
	f.WantSecrets("m1", acked)
}

func daemonJSON(f *e2e.Fixture) string { return filepath.Join(f.Node("m1").Dir(), "daemon.json") }

func swarmFile(f *e2e.Fixture, name string) string {
	return filepath.Join(f.Node("m1").SwarmDir(), name)
}

// fakeProgram replaces a program that is interactive, or would change the test machine.
func fakeProgram(f *e2e.Fixture, name, script string) {
	f.Check(os.WriteFile(filepath.Join(f.Dir, name), []byte("#!/bin/sh\n"+script+"\n"), 0o700))
}

// breakDaemonJSON also installs a fake editor that corrects the file.
func breakDaemonJSON(f *e2e.Fixture, text string) {
	fakeProgram(f, "editor", fmt.Sprintf("echo '%s' >\"$1\"", f.Read(daemonJSON(f))))
	f.Env = []string{"EDITOR=editor"}
	f.Write(daemonJSON(f), text)
}

func setDaemonOption(f *e2e.Fixture, option string) {
	var old, added map[string]any
	f.Decode(f.Read(daemonJSON(f)), &old)
	f.Decode("{"+option+"}", &added)
	maps.Copy(old, added)
	data, err := json.MarshalIndent(old, "", "  ")
	f.Check(err)
	f.Write(daemonJSON(f), string(data))
}

// remapUsers starts dockerd in a mount namespace with subordinate IDs of its own. Without
// swarm_dir, swarmdr has to find the old directory.
func remapUsers(f *e2e.Fixture) {
	setDaemonOption(f, `"userns-remap": "nobody:nogroup"`)
	unsetSwarmDir(f)
	f.Write(filepath.Join(f.Dir, "ids"), "nobody:200000:65536\nnogroup:200000:65536\n")
	for dir := f.Node("m1").Dir(); len(dir) > len(os.TempDir()); dir = filepath.Dir(dir) {
		f.Check(os.Chmod(dir, 0o711)) // for the remapped root
	}
	f.Succeed("m1", "unshare -m sh -ec 'mount --bind ids /etc/subuid; mount --bind ids /etc/subgid; swarmdr lab start --dir "+f.Lab.Dir()+" m1'")
}

func unsetSwarmDir(f *e2e.Fixture) {
	config := f.Node("m1").ConfigFile()
	f.Write(config, regexp.MustCompile(`(?m)^swarm_dir:.*\n`).ReplaceAllString(f.Read(config), ""))
}

// moveDataRoot leaves a data root that only an earlier backup knows. A later backup must not make
// swarmdr forget it.
func moveDataRoot(f *e2e.Fixture) {
	unsetSwarmDir(f)
	backup := "swarmdr backup --mode hot --store file://" + f.Dir + "/store --recipient " + f.Recipient
	f.Succeed("m1", backup)
	setDaemonOption(f, fmt.Sprintf(`"data-root": %q`, f.Node("m1").DataRoot()+"-new"))
	f.Start("m1")
	f.Shell("m1", backup)
}

func freeze(f *e2e.Fixture) {
	f.Start("m1")
	wantServing(f, nil)
	f.Signal(syscall.SIGSTOP, "m1")
}

func resizeTasksDB(f *e2e.Fixture, sizes ...int64) {
	for _, size := range sizes {
		f.Check(os.Truncate(swarmFile(f, tasksdb.File), size))
	}
}

// startBeforeAddress has the manager listen on its address alone, which comes up too late.
func startBeforeAddress(f *e2e.Fixture) {
	addr := f.Node("m1").Address.String()
	f.SetListenAddr("m1", addr+":2377")
	f.Succeed("m1", "ip address del "+addr+"/24 dev eth0")
	f.Start("m1")
	f.AddAddress("m1", addr+"/24")
}

func readdress(f *e2e.Fixture, addr string) {
	f.Succeed("m1", "ip -4 address flush dev eth0 && ip address add "+addr+"/24 dev eth0")
}

// postdate simulates a clock that is behind, since a test must not set the machine's clock. Its fake
// timedatectl waits until the certificate is valid.
func postdate(f *e2e.Fixture) {
	valid := time.Now().Add(12 * time.Second)
	f.Date("m1", f.ClusterOf("m1"), valid.Add(90*24*time.Hour))
	fakeProgram(f, "timedatectl", fmt.Sprintf("while [ $(date +%%s) -le %d ]; do sleep 0.2; done", valid.Unix()))
}

// fillWithLog moves the data root to a small disk, and fills that with the log of a container.
// The swarm node cannot start, because it has to create tasks.db, and the hard links keep dockerd
// from freeing any space.
func fillWithLog(f *e2e.Fixture) {
	root, id := f.Node("m1").DataRoot(), strings.Repeat("ab", 32)
	f.Succeed("m1", fmt.Sprintf("rm -f %[1]s/swarm/raft/*/*.tmp && cp -a %[1]s %[1]s.old && mount -t tmpfs -o size=400m tmpfs %[1]s && cp -a %[1]s.old/. %[1]s", root))
	f.Succeed("m1", fmt.Sprintf("cd %s && rm swarm/%s && mkdir .links && cp -al * .links", root, tasksdb.File))
	f.Cleanup(func() { f.Check(os.RemoveAll(filepath.Join(root, ".links"))) })
	dir := filepath.Join(root, "containers", id)
	f.Check(os.MkdirAll(dir, 0o700))
	f.Fill(filepath.Join(dir, id+"-json.log"))
}

// testTornWAL needs a generated log. These Docker Engine versions repair a torn last record
// themselves, but not a log that ends before the commit index of its raft snapshot.
func testTornWAL(f *e2e.Fixture) {
	var e swarmgen.Expect
	testCause(f, fault{code: "wal-torn", says: "is out of range", make: func(f *e2e.Fixture) { e = f.Plant(e2e.RepairCase{Damage: e2e.CommitBehind}, false) }})
	f.WantListed(e)
}
