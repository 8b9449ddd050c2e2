package backup_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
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
		"removed service": testRemovedService, "renamed stack": testRenamedStack, "cached records": testCachedRecords, "priority": testPriority,
	} {
		tests[name] = func(t *testing.T) {
			w := newWorld(t, "n1", "n2")
			w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
			test(w)
		}
	}
	volumetest.Concurrently(t, tests)
}

var longText = strings.Repeat("a line of text\n", 5000)

func wantBackups(w *world, service string, count int) {
	w.Helper()
	if got := len(w.Backups(service)); got != count {
		w.Errorf("service %s has %d backups, want %d", service, got, count)
	}
}

func finding(w *world, code string) quorum.Finding {
	f, _ := find.First(w.Report().Problems(), func(f quorum.Finding) bool { return f.Code == code })
	return f
}

// The larger backup stays for its time, although nobody is alarmed.
func testTransientData(w *world) {
	w.Host.Config.Retention = config.Retention{Last: 1}
	n := w.Nodes["n1"]
	w.Deploy("web", nil, volumetest.VolumeAt("web", "/var/www"), volumetest.VolumeAt("nginx", "/var/cache/nginx"), volumetest.VolumeAt("php_sessions", "/state"))
	w.Write(n.VolumeDir("web"), files{"index.html": "hello", "access.log": longText, "var/cache/page": longText})
	w.Write(n.VolumeDir("nginx"), files{"page": longText})
	w.Write(n.VolumeDir("php_sessions"), files{"1": "a", "2": "b", "3": "c"})
	w.BackUp("")
	w.Write(n.VolumeDir("web"), files{"access.log": ""})
	for _, dir := range []string{n.VolumeDir("web") + "/var/cache", n.VolumeDir("nginx"), n.VolumeDir("php_sessions")} {
		w.Empty(dir)
	}
	w.BackUp("")
	w.BackUp("")
	w.WantStatus("web=protected")
	wantBackups(w, "web", 3)

	w.Elapsed = volumebackup.KeepLarger + time.Hour
	_, err := volumebackup.RunIn(w.Context(), w.Open(), volumebackup.Options{Progress: w.Progress})
	require.NoError(w, err)
	wantBackups(w, "web", 1)

	w.Write(n.VolumeDir("web"), files{"access.log": longText}) // a log must not hide a loss
	require.NoError(w, os.Remove(n.VolumeDir("web")+"/index.html"))
	w.BackUp("volume web has shrunk from 1 file to 0")
}

func testDatabaseInCache(w *world) {
	w.Deploy("app", nil, volumetest.VolumeAt("cache", "/cache"))
	w.Write(w.Nodes["n1"].VolumeDir("cache"), files{"app.db": volumetest.Sqlite})
	w.BackUp("")
	w.Empty(w.Nodes["n1"].VolumeDir("cache"))
	w.BackUp("is suspect")
	if text := finding(w, quorum.CodeDataSuspect).Text; text == "" || strings.Contains(text, "compare") {
		w.Errorf("the finding is %q", text)
	}
}

func testVaryingMount(w *world) {
	n := w.Nodes["n1"]
	w.Deploy("app", nil, volumetest.VolumeAt("queue", "/in,out"), volumetest.VolumeAt("uploads", "/up"))
	w.Write(n.VolumeDir("uploads"), volumetest.Photos)
	w.Write(n.VolumeDir("queue"), files{"job": longText})
	w.BackUp("")
	w.Empty(n.VolumeDir("queue"))
	w.BackUp("is suspect")
	w.WantStatus("app=unprotected data-backup-suspect")
	const rule = "app:compare.except=/in,out"
	w.WantFinding("app", "`swarmdr volume policy --set "+rule+"`")
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Set: []string{rule}})
	w.WantStatus("app=protected")
	for _, job := range []string{longText, ""} {
		w.Write(n.VolumeDir("queue"), files{"job": job})
		w.BackUp("")
	}
	w.Empty(n.VolumeDir("uploads"))
	w.BackUp("volume uploads has shrunk")
	w.WantFinding("app", rule+",/up")
}

func testRetries(w *world) {
	w.DeployApp()
	w.Deploy("db", volumetest.DumpLabels(), volumetest.VolumeAt("db", "/db"))
	w.Write(w.Nodes["n1"].VolumeDir("db"), files{"other": "1"}) // its dump needs the file rows
	wait := func(d time.Duration) *health.DataBackups {
		w.Change(func() {
			failure := w.State.Policy.Runs.Failures["db"]
			failure.At = failure.At.Add(-d)
			w.State.Policy.Runs.Failures["db"] = failure
			for i := range w.State.Tasks {
				w.State.Tasks[i].Created = time.Now().Add(-time.Hour)
			}
		})
		return w.Report().Data
	}
	for retries := range health.QuietRetries + 1 {
		w.BackUp("back up service db")
		if d := wait(0); retries > 0 && len(d.Pending) > 0 {
			w.Errorf("after %d retries, %q are pending at once", retries, d.Pending)
		}
		d := wait(health.RetryDelay(retries))
		if !slices.Equal(d.Pending, []string{"db"}) || slices.Contains(d.Healing, "db") != (retries < health.QuietRetries) || d.Accounted.IsZero() {
			w.Errorf("after %d retries, %q are pending, and %q heal", retries, d.Pending, d.Healing)
		}
	}
	w.Write(w.Nodes["n1"].VolumeDir("db"), files{"rows": "1"})
	w.BackUp("", "db")
	w.WantStatus("app=protected db=protected")
}

func testNeverHadData(w *world) {
	w.Change(func() {
		for _, name := range []string{"cron", "labelled"} {
			w.State.Services = append(w.State.Services, workload.Service{ID: name, Name: name, Mounts: []workload.Mount{volumetest.VolumeAt(name, "/data")}})
		}
		w.State.Services[1].Labels = volumetest.Labels("=true")
	})
	w.EditNode("n2", func(n *workload.Node) { n.Ready = false })
	w.BackUp("")
	w.WantStatus("cron=unknown labelled=unknown")
	w.EditNode("n2", func(n *workload.Node) { n.Ready = true })
	w.BackUp("")
	w.WantStatus("cron=protected labelled=protected")
}

func testHarmlessContainers(w *world) {
	n, anonymous := w.Nodes["n1"], strings.Repeat("a", 64)
	w.Deploy("cache", nil)
	n.Run("cache", "cache", engine.ContainerMount{Volume: anonymous, Target: "/data"})
	n.Run("tool", "", engine.ContainerMount{Volume: anonymous, Target: "/data"})
	n.Run("buildx_buildkit_b0", "", engine.ContainerMount{Volume: "buildx_buildkit_b0_state", Target: "/var/lib/buildkit"})
	n.Run("job", "", engine.ContainerMount{Volume: "work", Target: "/work"})
	n.SetState("job", engine.ContainerState{ShortLived: true})
	w.Write(n.VolumeDir(anonymous), files{"dump.rdb": "keys"})
	w.WantStatus("cache=unprotected")
	w.Write(n.VolumeDir(anonymous), files{"app.db": volumetest.Sqlite})
	w.WantStatus("cache=unprotected anonymous-volume outside-container")
}

// The backup of an image must not lead to advice that removes the data of a renamed stack.
func testRenamedStack(w *world) {
	deployAs := func(stack string) {
		w.DeployImage(stack+"_db", "db:1", "n1")
		w.Edit(stack+"_db", func(s *workload.Service) {
			s.Labels, s.Created = map[string]string{workload.StackLabel: stack}, time.Now()
			s.Mounts = []workload.Mount{volumetest.VolumeAt(stack+"_data", "/data")}
		})
	}
	w.BuildImage("n1", "db:1", "first")
	deployAs("shop")
	w.Write(w.Nodes["n1"].VolumeDir("shop_data"), files{"orders": "many"})
	w.AddService("app")
	w.DeployImage("web", "db:1", "n1")
	w.BackUp("")
	wantBackups(w, workload.ImageOf("shop_db").String(), 1)
	w.RemoveService("shop_db")
	w.RemoveService("web")
	w.RemoveService("app")
	deployAs("store")

	advice := map[string]string{}
	for _, f := range w.Report().Problems() {
		if f.Code == quorum.CodeDataUnused {
			advice[f.Subject] = f.Text
		}
	}
	w.WantText(advice["shop_db"], "swarmdr volume restore shop_db --into-service store_db")
	w.WantText(advice[""], "`swarmdr volume remove _image.web app`")
	selected, err := w.Open().RemoveSelected(w.Context(), volume.RemoveOptions{Services: []string{"_image.web", "app"}, Progress: w.Progress})
	w.WantError(err, "needs a confirmation")
	if len(selected) != 2 {
		w.Errorf("the advice selects %+v, want the image of web and the data of app", selected)
	}
}

func testRemovedService(w *world) {
	w.DeployApp()
	w.Deploy("other", nil, volumetest.VolumeAt("other", "/data"))
	w.RemoveService("app")
	if f := finding(w, quorum.CodeDataUnused); f.Status != quorum.StatusOK || !strings.Contains(f.Text, "service app still has backups") {
		w.Errorf("the finding is %+v", f)
	}
	w.Elapsed = 1000 * time.Hour
	w.BackUp("")
	w.Host.Config.Volumes.ExpireRemoved = config.Duration(24 * time.Hour)
	for _, left := range []int{1, 1, 0} { // the time counts from the run that has noticed the removal
		w.BackUp("")
		wantBackups(w, "app", left)
		w.Elapsed += 13 * time.Hour
	}
	wantBackups(w, "other", 4)
}

func testCachedRecords(w *world) {
	w.DeployApp()
	w.BackUp("")
	count := func() int {
		l, err := volume.ReadIndexWith(w.Context(), w.Host, w.Cluster, health.RecordCache(w.Host))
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
	records, _ := filepath.Glob(w.Store + "/volume-index/*/*/*/*.txt")
	info, err := os.Stat(records[0])
	require.NoError(w, err)
	require.NoError(w, os.WriteFile(records[0], make([]byte, info.Size()), 0o600))
	require.NoError(w, os.Chtimes(records[0], time.Time{}, info.ModTime()))
	want(2, "a change that the listing hides")

	copies, _ := filepath.Glob(health.RecordCache(w.Host).Dir + "/*/*")
	for _, name := range copies {
		require.NoError(w, os.Chtimes(name, time.Time{}, time.Now().Add(-w.Host.Config.Volumes.ReadEvery())))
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
	if copies, _ = filepath.Glob(health.RecordCache(w.Host).Dir + "/*/*"); len(copies) > 0 {
		w.Errorf("the cache still has %q", copies)
	}
}

func testPriority(w *world) {
	cfg, dir := &w.Nodes["n1"].Host.Config.Volumes, w.TempDir()
	log := filepath.Join(dir, "log")
	w.WriteProgram(dir+"/restic", `case "$*" in *" backup "*|*" restore "*) echo "$(nice) $(ionice)" >>`+log+`;; esac; exec `+cfg.Restic+` "$@"`)
	cfg.Restic = dir + "/restic"
	w.Empty(w.DeployApp())
	w.MustRestore("app", volumerestore.Options{})
	text, err := os.ReadFile(log)
	require.NoError(w, err)
	if backup, restore, _ := strings.Cut(string(text), "\n"); backup != "10 best-effort: prio 7" || !strings.HasPrefix(restore, "0 none") {
		w.Errorf("the priorities of the backup and the restore are %q", text)
	}
}
