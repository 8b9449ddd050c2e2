package backups_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/sys/tasksdb"
)

// edit replaces a file, and returns a function that restores it.
func edit(f *e2e.Fixture, path string, change func(string) string) (restore func()) {
	f.Helper()
	before := f.Read(path)
	f.Write(path, change(before))
	return func() { f.Write(path, before) }
}

func withSetting(setting string) func(string) string {
	return func(config string) string {
		return strings.Replace(strings.Replace(config, "{", "{"+setting+",", 1), ",}", "}", 1)
	}
}

func dockerdPID(f *e2e.Fixture, node string) int {
	f.Helper()
	pid, err := strconv.Atoi(strings.TrimSpace(f.Read(filepath.Join(f.Node(node).Dir(), "docker.pid"))))
	f.Check(err)
	return pid
}

// zeroTasks leaves only the headers of tasks.db, as a power cut can. A running dockerd keeps its old file.
func zeroTasks(f *e2e.Fixture, node string) {
	f.Helper()
	path := filepath.Join(f.Node(node).SwarmDir(), tasksdb.File)
	data := []byte(f.Read(path))
	clear(data[2*os.Getpagesize():])
	f.Check(os.Remove(path))
	f.Write(path, string(data))
}

// TestPreflight sets up a series of obstacles to the next start of dockerd. None may lead to the loss
// of the running dockerd.
func TestPreflight(t *testing.T) {
	e2e.OnOldestAndNewest(t, false, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, c.Lab(1, 0))
		f.Populate("m1")
		pid, daemonJSON := dockerdPID(f, "m1"), filepath.Join(f.Node("m1").Dir(), "daemon.json")
		plan := []string{"recover", "plan", "--method", "rebuild"}
		wantRefused := func(words string) {
			t.Helper()
			f.WantExit(3, words, "m1", f.BackupArgs("--mode", "cold", "--allow-outage")...)
			if out := f.On("m1", f.BackupArgs("--allow-outage")...); !strings.Contains(out, `"mode": "hot"`) || !strings.Contains(out, "would not start again") {
				t.Errorf("%s: without --mode:\n%s", words, out)
			}
			if dockerdPID(f, "m1") != pid || !f.HasLeader("m1") {
				t.Fatalf("%s: dockerd was stopped", words)
			}
		}
		obstacles := map[string]string{`"debug" true`: "daemon.json, line 1", `"live-restore": true`: "live-restore is on", `"userns-remap": "default"`: "Revert the change of userns-remap"}
		if !strings.HasPrefix(f.Backup("m1", "--mode", "hot").Engine, "20.") {
			obstacles[`"log-drivr": "local"`] = "log-drivr"
		}
		for setting, words := range obstacles {
			restore := edit(f, daemonJSON, withSetting(setting))
			wantRefused(words)
			restore()
		}
		for from, to := range map[string]string{"start: [/": "start: [/typo/", "lab, start": "lab, strat"} {
			restore := edit(f, f.Node("m1").ConfigFile(), func(s string) string { return strings.Replace(s, from, to, 1) })
			wantRefused("invalid command in engine.start")
			f.WantExit(3, "invalid command in engine.start", "m1", "setup", "--no-agent", "--dry-run")
			restore()
		}

		reload := func(on bool) {
			defer edit(f, daemonJSON, withSetting(`"live-restore": `+strconv.FormatBool(on)))()
			f.Check(syscall.Kill(pid, syscall.SIGHUP))
			f.WaitFor("dockerd has reloaded", func() bool {
				r, err := f.Client("m1").Info(f.Context(), client.InfoOptions{})
				return err == nil && r.Info.LiveRestoreEnabled == on
			})
		}
		reload(true)
		wantRefused("live-restore is on")
		reload(false)

		zeroTasks(f, "m1")
		wantRefused("tasks.db is damaged")
		f.Check(os.Remove(filepath.Join(f.Node("m1").SwarmDir(), tasksdb.File)))
		if m := f.Backup("m1", "--allow-outage"); m.Mode != "cold" {
			t.Errorf("after the fixes: %+v", m)
		}

		// A recovery refuses too, even if the obstacle appeared after its plan.
		f.Stop("m1")
		token := f.Plan("m1", plan[2:]).Token
		defer edit(f, daemonJSON, withSetting(`"live-restore": true`))()
		f.WantExit(3, "live-restore is on", "m1", plan...)
		f.WantExit(3, "live-restore is on", "m1", "recover", "run", "--method", "rebuild", "--confirm", token)
	})
}

// TestTasksCache recovers by both methods with a damaged and with a huge tasks.db, after a crash that
// leaves the container running.
func TestTasksCache(t *testing.T) {
	e2e.OnOldestAndNewest(t, false, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, c.Lab(1, 0))
		f.Populate("m1")
		path := filepath.Join(f.Node("m1").SwarmDir(), tasksdb.File)
		zero := func(node string) { zeroTasks(f, node) }
		inflate := func(string) { f.Check(os.Truncate(path, 1<<40)) }
		for _, method := range []string{"force-new-cluster", "rebuild"} {
			for _, spoil := range []func(string){zero, inflate} {
				f.WaitFor("one task runs", func() bool { return f.Tasks("m1") == 1 })
				f.Check(syscall.Kill(dockerdPID(f, "m1"), syscall.SIGKILL))
				f.Stop("m1")
				spoil("m1")
				f.BringBack("m1", []string{"--method", method}, nil)
				if state, err := tasksdb.Check(path); err != nil || state.Damage != "" || state.Size > tasksdb.MaxCopySize {
					t.Fatalf("%s: %+v, %v", method, state, err)
				}
			}
		}
		f.WaitFor("one task runs", func() bool { return f.Tasks("m1") == 1 })
		f.Check(os.Truncate(path, 2*tasksdb.MaxCopySize))
		if out := f.On("m1", f.BackupArgs("--mode", "cold", "--allow-outage")...); strings.Contains(out, tasksdb.File) || !strings.Contains(out, "swarm-node.key") {
			t.Errorf("the snapshot has the wrong files:\n%s", out)
		}
	})
}

// TestBackupWithoutEngine backs up a manager that is stopped, locked, and in its error state.
func TestBackupWithoutEngine(t *testing.T) {
	e2e.OnOldestAndNewest(t, true, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, c.Lab(1, 0))
		f.Populate("m1")
		want := f.Backup("m1", "--mode", "hot")
		backUp := func(reason string) {
			t.Helper()
			for _, mode := range [][]string{nil, {"--mode", "cold"}, {"--mode", "hot"}} {
				out, stderr, code := f.Try("m1", f.BackupArgs(mode...)...)
				if code != 0 || !strings.Contains(stderr, reason) {
					t.Fatalf("%s, %v: exit %d\n%s", reason, mode, code, stderr)
				}
				var m e2e.Manifest
				f.Decode(out, &m)
				if m.Contents.Objects["secret"] != 3 || m.Hostname != want.Hostname || m.Engine != want.Engine || m.Engine == "" {
					t.Errorf("%s, %v: %+v", reason, mode, m)
				}
			}
		}
		f.Stop("m1")
		backUp("dockerd is unreachable")
		if f.Tasks("m1") >= 0 {
			t.Error("dockerd was started")
		}
		f.Start("m1")
		backUp("its swarm state is locked")
		f.Unlock("m1")
		f.Succeed("m1", "docker swarm update --autolock=false")
		f.WaitFor("the node key is unlocked", func() bool {
			return !strings.Contains(f.Read(filepath.Join(f.Node("m1").SwarmDir(), "certificates/swarm-node.key")), "ENCRYPTED")
		})
		f.Stop("m1")
		edit(f, filepath.Join(f.Node("m1").SwarmDir(), "docker-state.json"), func(s string) string {
			return regexp.MustCompile(`"ListenAddr":"[^"]*"`).ReplaceAllString(s, `"ListenAddr":"10.99.0.77:2377"`)
		})
		f.Start("m1")
		backUp("its swarm state is error")
	})
}
