package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/sys/tasksdb"
)

// edit replaces a file, and returns a function that restores it.
func (f *fixture) edit(path string, change func(string) string) (restore func()) {
	f.Helper()
	before := f.read(path)
	f.write(path, change(before))
	return func() { f.write(path, before) }
}

func withSetting(setting string) func(string) string {
	return func(config string) string {
		return strings.Replace(strings.Replace(config, "{", "{"+setting+",", 1), ",}", "}", 1)
	}
}

func (f *fixture) dockerdPID(node string) int {
	f.Helper()
	pid, err := strconv.Atoi(strings.TrimSpace(f.read(filepath.Join(f.node(node).Dir(), "docker.pid"))))
	f.check(err)
	return pid
}

// zeroTasks leaves only the headers of tasks.db, as a power cut can. A running dockerd keeps its old file.
func (f *fixture) zeroTasks(node string) {
	f.Helper()
	path := filepath.Join(f.node(node).SwarmDir(), tasksdb.File)
	data := []byte(f.read(path))
	clear(data[2*os.Getpagesize():])
	f.check(os.Remove(path))
	f.write(path, string(data))
}

// TestPreflight sets up a series of obstacles to the next start of dockerd. None may lead to the loss
// of the running dockerd.
func TestPreflight(t *testing.T) {
	onOldestAndNewest(t, false, func(t *testing.T, c swarmCase) {
		f := newFixture(t, c.lab(1, 0))
		f.populate("m1")
		pid, daemonJSON := f.dockerdPID("m1"), filepath.Join(f.node("m1").Dir(), "daemon.json")
		plan := []string{"recover", "plan", "--method", "rebuild"}
		wantRefused := func(words string) {
			t.Helper()
			f.wantExit(3, words, "m1", f.backupArgs("--mode", "cold", "--allow-outage")...)
			if out := f.on("m1", f.backupArgs("--allow-outage")...); !strings.Contains(out, `"mode": "hot"`) || !strings.Contains(out, "would not start again") {
				t.Errorf("%s: without --mode:\n%s", words, out)
			}
			if f.dockerdPID("m1") != pid || !f.hasLeader("m1") {
				t.Fatalf("%s: dockerd was stopped", words)
			}
		}
		obstacles := map[string]string{`"debug" true`: "daemon.json, line 1", `"live-restore": true`: "live-restore is on", `"userns-remap": "default"`: "Revert the change of userns-remap"}
		if !strings.HasPrefix(f.backup("m1", "--mode", "hot").Engine, "20.") {
			obstacles[`"log-drivr": "local"`] = "log-drivr"
		}
		for setting, words := range obstacles {
			restore := f.edit(daemonJSON, withSetting(setting))
			wantRefused(words)
			restore()
		}
		for from, to := range map[string]string{"start: [/": "start: [/typo/", "lab, start": "lab, strat"} {
			restore := f.edit(f.node("m1").ConfigFile(), func(s string) string { return strings.Replace(s, from, to, 1) })
			wantRefused("invalid command in engine.start")
			f.wantExit(3, "invalid command in engine.start", "m1", "setup", "--no-agent", "--dry-run")
			restore()
		}

		reload := func(on bool) {
			defer f.edit(daemonJSON, withSetting(`"live-restore": `+strconv.FormatBool(on)))()
			f.check(syscall.Kill(pid, syscall.SIGHUP))
			f.waitFor("dockerd has reloaded", func() bool {
				r, err := f.client("m1").Info(f.Context(), client.InfoOptions{})
				return err == nil && r.Info.LiveRestoreEnabled == on
			})
		}
		reload(true)
		wantRefused("live-restore is on")
		reload(false)

		f.zeroTasks("m1")
		wantRefused("tasks.db is damaged")
		f.check(os.Remove(filepath.Join(f.node("m1").SwarmDir(), tasksdb.File)))
		if m := f.backup("m1", "--allow-outage"); m.Mode != "cold" {
			t.Errorf("after the fixes: %+v", m)
		}

		// A recovery refuses too, even if the obstacle appeared after its plan.
		f.stop("m1")
		token := f.plan("m1", plan[2:]).Token
		defer f.edit(daemonJSON, withSetting(`"live-restore": true`))()
		f.wantExit(3, "live-restore is on", "m1", plan...)
		f.wantExit(3, "live-restore is on", "m1", "recover", "run", "--method", "rebuild", "--confirm", token)
	})
}

// TestTasksCache recovers by both methods with a damaged and with a huge tasks.db, after a crash that
// leaves the container running.
func TestTasksCache(t *testing.T) {
	onOldestAndNewest(t, false, func(t *testing.T, c swarmCase) {
		f := newFixture(t, c.lab(1, 0))
		f.populate("m1")
		path := filepath.Join(f.node("m1").SwarmDir(), tasksdb.File)
		inflate := func(string) { f.check(os.Truncate(path, 1<<40)) }
		for _, method := range []string{"force-new-cluster", "rebuild"} {
			for _, spoil := range []func(string){f.zeroTasks, inflate} {
				f.waitFor("one task runs", func() bool { return f.tasks("m1") == 1 })
				f.check(syscall.Kill(f.dockerdPID("m1"), syscall.SIGKILL))
				f.stop("m1")
				spoil("m1")
				f.bringBack("m1", []string{"--method", method}, nil)
				if state, err := tasksdb.Check(path); err != nil || state.Damage != "" || state.Size > tasksdb.MaxCopySize {
					t.Fatalf("%s: %+v, %v", method, state, err)
				}
			}
		}
		f.waitFor("one task runs", func() bool { return f.tasks("m1") == 1 })
		f.check(os.Truncate(path, 2*tasksdb.MaxCopySize))
		if out := f.on("m1", f.backupArgs("--mode", "cold", "--allow-outage")...); strings.Contains(out, tasksdb.File) || !strings.Contains(out, "swarm-node.key") {
			t.Errorf("the snapshot has the wrong files:\n%s", out)
		}
	})
}

// TestBackupWithoutEngine backs up a manager that is stopped, locked, and in its error state.
func TestBackupWithoutEngine(t *testing.T) {
	onOldestAndNewest(t, true, func(t *testing.T, c swarmCase) {
		f := newFixture(t, c.lab(1, 0))
		f.populate("m1")
		want := f.backup("m1", "--mode", "hot")
		backUp := func(reason string) {
			t.Helper()
			for _, mode := range [][]string{nil, {"--mode", "cold"}, {"--mode", "hot"}} {
				out, stderr, code := f.try("m1", f.backupArgs(mode...)...)
				if code != 0 || !strings.Contains(stderr, reason) {
					t.Fatalf("%s, %v: exit %d\n%s", reason, mode, code, stderr)
				}
				var m manifest
				f.decode(out, &m)
				if m.Contents.Objects["secret"] != 3 || m.Hostname != want.Hostname || m.Engine != want.Engine || m.Engine == "" {
					t.Errorf("%s, %v: %+v", reason, mode, m)
				}
			}
		}
		f.stop("m1")
		backUp("dockerd is unreachable")
		if f.tasks("m1") >= 0 {
			t.Error("dockerd was started")
		}
		f.start("m1")
		backUp("its swarm state is locked")
		f.unlock("m1")
		f.succeed("m1", "docker swarm update --autolock=false")
		f.waitFor("the node key is unlocked", func() bool {
			return !strings.Contains(f.read(filepath.Join(f.node("m1").SwarmDir(), "certificates/swarm-node.key")), "ENCRYPTED")
		})
		f.stop("m1")
		f.edit(filepath.Join(f.node("m1").SwarmDir(), "docker-state.json"), func(s string) string {
			return regexp.MustCompile(`"ListenAddr":"[^"]*"`).ReplaceAllString(s, `"ListenAddr":"10.99.0.77:2377"`)
		})
		f.start("m1")
		backUp("its swarm state is error")
	})
}
