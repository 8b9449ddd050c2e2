package volume

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

func TestOrdinaryEvents(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"transient data": testTransientData, "database in a cache": testDatabaseInCache, "varying mount": testVaryingMount,
		"retries": testRetries, "never had data": testNeverHadData, "containers": testHarmlessContainers,
		"removed service": testRemovedService, "cached records": testCachedRecords, "priority": testPriority,
	} {
		tests[name] = func(t *testing.T) {
			w := newWorld(t, "n1", "n2")
			w.setPolicy(workload.AllData, PolicyChange{})
			test(w)
		}
	}
	concurrently(t, tests)
}

var longText = strings.Repeat("a line of text\n", 5000)

func (w *world) wantBackups(service string, count int) {
	w.Helper()
	if got := len(w.backups(service)); got != count {
		w.Errorf("service %s has %d backups, want %d", service, got, count)
	}
}

func (w *world) finding(code string) quorum.Finding {
	f, _ := find.First(w.report().Problems(), func(f quorum.Finding) bool { return f.Code == code })
	return f
}

// The larger backup stays for its time, although nobody is alarmed.
func testTransientData(w *world) {
	w.host.Config.Retention = config.Retention{Last: 1}
	n := w.nodes["n1"]
	w.deploy("web", nil, volumeAt("web", "/var/www"), volumeAt("nginx", "/var/cache/nginx"), volumeAt("php_sessions", "/state"))
	w.write(n.VolumeDir("web"), files{"index.html": "hello", "access.log": longText, "var/cache/page": longText})
	w.write(n.VolumeDir("nginx"), files{"page": longText})
	w.write(n.VolumeDir("php_sessions"), files{"1": "a", "2": "b", "3": "c"})
	w.backUp("")
	w.write(n.VolumeDir("web"), files{"access.log": ""})
	for _, dir := range []string{n.VolumeDir("web") + "/var/cache", n.VolumeDir("nginx"), n.VolumeDir("php_sessions")} {
		w.empty(dir)
	}
	w.backUp("")
	w.backUp("")
	w.wantStatus("web=protected")
	w.wantBackups("web", 3)

	w.elapsed = keepLarger + time.Hour
	_, err := w.open().backUp(w.Context(), BackupOptions{Progress: w.progress})
	require.NoError(w, err)
	w.wantBackups("web", 1)

	w.write(n.VolumeDir("web"), files{"access.log": longText}) // a log must not hide a loss
	require.NoError(w, os.Remove(n.VolumeDir("web")+"/index.html"))
	w.backUp("volume web has shrunk from 1 file to 0")
}

func testDatabaseInCache(w *world) {
	w.deploy("app", nil, volumeAt("cache", "/cache"))
	w.write(w.nodes["n1"].VolumeDir("cache"), files{"app.db": sqlite})
	w.backUp("")
	w.empty(w.nodes["n1"].VolumeDir("cache"))
	w.backUp("is suspect")
	if text := w.finding(quorum.CodeDataSuspect).Text; text == "" || strings.Contains(text, "compare") {
		w.Errorf("the finding is %q", text)
	}
}

func testVaryingMount(w *world) {
	n := w.nodes["n1"]
	w.deploy("app", nil, volumeAt("queue", "/queue"), volumeAt("uploads", "/up"))
	w.write(n.VolumeDir("uploads"), photos)
	w.write(n.VolumeDir("queue"), files{"job": longText})
	w.backUp("")
	w.empty(n.VolumeDir("queue"))
	w.backUp("is suspect")
	w.wantStatus("app=unprotected data-backup-suspect")
	const rule = "app:compare.except=/queue"
	w.wantFinding("app", "`swarmdr volume policy --set "+rule+"`")
	w.setPolicy(workload.AllData, PolicyChange{Set: []string{rule}})
	w.wantStatus("app=protected")
	for _, job := range []string{longText, ""} {
		w.write(n.VolumeDir("queue"), files{"job": job})
		w.backUp("")
	}
	w.empty(n.VolumeDir("uploads"))
	w.backUp("volume uploads has shrunk")
	w.wantFinding("app", rule+",/up")
}

func testRetries(w *world) {
	w.deployApp()
	w.deploy("db", dumpLabels(), volumeAt("db", "/db"))
	w.write(w.nodes["n1"].VolumeDir("db"), files{"other": "1"}) // its dump needs the file rows
	wait := func(d time.Duration) *health.DataBackups {
		w.change(func() {
			failure := w.state.Policy.Runs.Failures["db"]
			failure.At = failure.At.Add(-d)
			w.state.Policy.Runs.Failures["db"] = failure
			for i := range w.state.Tasks {
				w.state.Tasks[i].Created = time.Now().Add(-time.Hour)
			}
		})
		return w.report().Data
	}
	for retries := range health.QuietRetries + 1 {
		w.backUp("back up service db")
		if d := wait(0); retries > 0 && len(d.Pending) > 0 {
			w.Errorf("after %d retries, %q are pending at once", retries, d.Pending)
		}
		d := wait(health.RetryDelay(retries))
		if !slices.Equal(d.Pending, []string{"db"}) || slices.Contains(d.Healing, "db") != (retries < health.QuietRetries) || d.Accounted.IsZero() {
			w.Errorf("after %d retries, %q are pending, and %q heal", retries, d.Pending, d.Healing)
		}
	}
	w.write(w.nodes["n1"].VolumeDir("db"), files{"rows": "1"})
	w.backUp("", "db")
	w.wantStatus("app=protected db=protected")
}

func testNeverHadData(w *world) {
	w.change(func() {
		for _, name := range []string{"cron", "labelled"} {
			w.state.Services = append(w.state.Services, workload.Service{ID: name, Name: name, Mounts: []workload.Mount{volumeAt(name, "/data")}})
		}
		w.state.Services[1].Labels = labels("=true")
	})
	w.editNode("n2", func(n *workload.Node) { n.Ready = false })
	w.backUp("")
	w.wantStatus("cron=unknown labelled=unknown")
	w.editNode("n2", func(n *workload.Node) { n.Ready = true })
	w.backUp("")
	w.wantStatus("cron=protected labelled=protected")
}

func testHarmlessContainers(w *world) {
	n, anonymous := w.nodes["n1"], strings.Repeat("a", 64)
	w.deploy("cache", nil)
	n.Run("cache", "cache", engine.ContainerMount{Volume: anonymous, Target: "/data"})
	n.Run("tool", "", engine.ContainerMount{Volume: anonymous, Target: "/data"})
	n.Run("buildx_buildkit_b0", "", engine.ContainerMount{Volume: "buildx_buildkit_b0_state", Target: "/var/lib/buildkit"})
	n.Run("job", "", engine.ContainerMount{Volume: "work", Target: "/work"})
	n.SetState("job", engine.ContainerState{ShortLived: true})
	w.write(n.VolumeDir(anonymous), files{"dump.rdb": "keys"})
	w.wantStatus("cache=unprotected")
	w.write(n.VolumeDir(anonymous), files{"app.db": sqlite})
	w.wantStatus("cache=unprotected anonymous-volume outside-container")
}

func testRemovedService(w *world) {
	w.deployApp()
	w.deploy("other", nil, volumeAt("other", "/data"))
	w.removeService("app")
	if f := w.finding(quorum.CodeDataUnused); f.Status != quorum.StatusOK || !strings.Contains(f.Text, "service app still has backups") {
		w.Errorf("the finding is %+v", f)
	}
	w.elapsed = 1000 * time.Hour
	w.backUp("")
	w.host.Config.Volumes.ExpireRemoved = config.Duration(24 * time.Hour)
	for _, left := range []int{1, 1, 0} { // the time counts from the run that has noticed the removal
		w.backUp("")
		w.wantBackups("app", left)
		w.elapsed += 13 * time.Hour
	}
	w.wantBackups("other", 4)
}

func testCachedRecords(w *world) {
	w.deployApp()
	w.backUp("")
	count := func() int {
		l, err := readIndex(w.Context(), w.host, w.cluster, health.RecordCache(w.host))
		require.NoError(w, err)
		all, err := l.All(w.Context(), "")
		require.NoError(w, err)
		return len(slices.DeleteFunc(all, func(b *volumes.Backup) bool { return b.Damaged }))
	}
	want := func(n int, after string) {
		w.Helper()
		if got := count(); got != n {
			w.Errorf("%d backups count after %s, want %d", got, after, n)
		}
	}
	want(2, "two runs")
	records, _ := filepath.Glob(w.store + "/volume-index/*/*/*/*.txt")
	info, err := os.Stat(records[0])
	require.NoError(w, err)
	require.NoError(w, os.WriteFile(records[0], make([]byte, info.Size()), 0o600))
	require.NoError(w, os.Chtimes(records[0], time.Time{}, info.ModTime()))
	want(2, "a change that the listing hides")

	copies, _ := filepath.Glob(health.RecordCache(w.host).Dir + "/*/*")
	for _, name := range copies {
		require.NoError(w, os.Chtimes(name, time.Time{}, time.Now().Add(-w.host.Config.Volumes.ReadEvery())))
	}
	want(1, "the period of reading")
	for _, name := range copies {
		require.NoError(w, os.WriteFile(name, []byte("damaged"), 0o600))
	}
	want(1, "damage to the cache")
	require.NoError(w, os.WriteFile(records[1], []byte("changed"), 0o600))
	want(0, "a visible change")
	require.NoError(w, os.RemoveAll(filepath.Dir(records[0])))
	want(0, "the removal")
	if copies, _ = filepath.Glob(health.RecordCache(w.host).Dir + "/*/*"); len(copies) > 0 {
		w.Errorf("the cache still has %q", copies)
	}
}

func testPriority(w *world) {
	cfg, dir := &w.nodes["n1"].Host.Config.Volumes, w.TempDir()
	log := filepath.Join(dir, "log")
	w.writeProgram(dir+"/restic", `case "$*" in *" backup "*|*" restore "*) echo "$(nice) $(ionice)" >>`+log+`;; esac; exec `+cfg.Restic+` "$@"`)
	cfg.Restic = dir + "/restic"
	w.empty(w.deployApp())
	w.mustRestore("app", RestoreOptions{})
	text, err := os.ReadFile(log)
	require.NoError(w, err)
	if backup, restore, _ := strings.Cut(string(text), "\n"); backup != "10 best-effort: prio 7" || !strings.HasPrefix(restore, "0 none") {
		w.Errorf("the priorities of the backup and the restore are %q", text)
	}
}

// writeProgram leaves the writing to another process, because a fork of this one would keep the file busy.
func (w *world) writeProgram(path, script string) {
	require.NoError(w, exec.Command("sh", "-c", `printf '#!/bin/sh\n%s\n' "$1" >"$0" && chmod +x "$0"`, path, script).Run())
}
