package backup_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestPolicy(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"states": testStates, "exclusions": testExclusions, "all files pause": testAllFilesPause, "too large": testTooLarge,
		"nested database": testNestedDatabase, "task binds": testTaskBinds, "images": testImages, "outside": testOutside, "lost policy": testLostPolicy,
		"anonymous volume": testAnonymousVolume,
	} {
		tests[name] = func(t *testing.T) { test(newWorld(t, "n1", "n2")) }
	}
	volumetest.Concurrently(t, tests)
}

func testStates(w *world) {
	w.Deploy("db", nil, volumetest.VolumeAt("rows", "/db"))
	w.Deploy("web", nil)
	w.Write(w.Nodes["n1"].VolumeDir("rows"), files{"table": "1"})
	w.WantStatus("db=unprotected web=protected data-unprotected")
	if len(w.BackUp("")) > 0 {
		w.Error("a swarm without a policy has begun backups")
	}
	w.WantError(w.Drill(), "there is no backup of db")

	w.SetPolicy(workload.ExternalData, volumebackup.PolicyChange{})
	w.WantStatus("db=excluded web=protected")

	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
	w.Deploy("later", nil, volumetest.VolumeAt("uploads", "/data"))
	w.Deploy("stopped", nil, volumetest.VolumeAt("never", "/data"))
	w.Scale("stopped", 0)
	w.WantStatus("db=unprotected later=unprotected stopped=unprotected web=protected no-data-backup no-data-backup no-data-backup")
	if r := w.Report(); !r.Data.Waiting || !slices.Equal(r.Data.Pending, []string{"stopped"}) {
		w.Errorf("tasks that have just started are pending: %v", r.Data.Pending)
	}
	w.BackUp("")
	w.WantStatus("db=protected later=protected stopped=protected web=protected")
	require.NoError(w, w.Drill())

	w.Nodes["n1"].Host.Config.Volumes.Restic = "/absent"
	w.BackUp("restic", "db")
	w.WantStatus("db=protected later=protected stopped=protected web=protected restic-unusable data-backup-failed")
}

func testExclusions(w *world) {
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Exclude: []string{"service:cache", "stack:monitoring", "Mount: scratch", "files:*.log", "files:/tmp/"}})
	w.Deploy("cache", nil, volumetest.VolumeAt("cache", "/data"))
	w.Deploy("host", nil, volumetest.BindAt("/etc/passwd", "/etc/passwd"))
	w.Deploy("metrics", map[string]string{workload.StackLabel: "monitoring"}, volumetest.VolumeAt("metrics", "/data"))
	w.Deploy("opted-in", map[string]string{workload.StackLabel: "monitoring", workload.BackupLabel: "true"}, volumetest.VolumeAt("boards", "/data"))
	w.Deploy("opted-out", volumetest.Labels("=false"), volumetest.VolumeAt("out", "/data"))
	w.Deploy("web", nil, volumetest.VolumeAt("site", "/site"), volumetest.VolumeAt("scratch", "/scratch"))
	dir := w.Nodes["n1"].VolumeDir("site")
	kept := files{"index": "1", "a/tmp/photo": "2", "level/MANIFEST-000001": "3", "level/000003.log": "the journal of a database"}
	w.Write(dir, kept)
	w.Write(dir, files{"a/access.log": "", "tmp/upload": "", "tmp/cache.sqlite": ""})
	for _, stopped := range []bool{false, true} {
		if stopped {
			w.Scale("web", 0)
		}
		if outcomes := w.BackUp(""); len(outcomes) != 2 || len(outcomes[1].Backup.Parts) != 1 {
			w.Fatalf("want the site and the boards: %+v", outcomes)
		}
		w.WantStatus("cache=excluded host=excluded metrics=excluded opted-in=protected opted-out=excluded web=protected")
		w.MustRestore("web", volumerestore.Options{KeepOld: true})
		w.Want(dir, kept)
	}
}

// testAnonymousVolume has a cache whose VOLUME has the path below which the host keeps the data of another service.
func testAnonymousVolume(w *world) {
	n, anonymous := w.Nodes["n1"], strings.Repeat("a", 64)
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
	w.Write(n.Binds, files{"uploads/photo": "1"})
	w.Deploy("cache", nil)
	w.Deploy("shop", nil, volumetest.BindAt(n.Binds+"/uploads", "/uploads"))
	n.Run("cache.2", "cache", engine.ContainerMount{Volume: anonymous, Target: n.Binds})
	w.Write(n.VolumeDir(anonymous), files{"appendonly.aof": "keys"})
	w.BackUp("")
	w.WantStatus("cache=unprotected shop=protected anonymous-volume")

	_, advice, _ := strings.Cut(w.Report().Problems()[0].Text, "--exclude ")
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Exclude: []string{strings.Trim(advice, "`'")}})
	if len(w.BackUp("")) != 1 {
		w.Errorf("the advice --exclude %s has ended the backups of shop", advice)
	}
	w.WantStatus("cache=protected shop=protected")
}

// testAllFilesPause changes all files when the pause ends.
func testAllFilesPause(w *world) {
	tier.NeedRootUser(w.T)
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
	w.Deploy("git", nil, volumetest.VolumeAt("git", "/data"))
	dir := w.Nodes["n1"].VolumeDir("git")
	w.Write(dir, files{"state/main": volumetest.Sqlite, "state/main-wal": "paused", "state/main-shm": "paused", "state/other": "paused", "Thumbs.db": "paused"})
	require.NoError(w, os.Chown(dir+"/state", 1001, 1002))
	stop := keepWriting(w, dir+"/lock")
	w.Nodes["n1"].OnEvent = func(event string) {
		if strings.HasPrefix(event, "pause") {
			stop()
			require.NoError(w, os.Remove(dir+"/lock"))
		}
		if strings.HasPrefix(event, "unpause") {
			w.Write(dir, files{"state/main": "later", "state/main-wal": "later", "state/main-journal": "later", "state/other": "later", "Thumbs.db": "later"})
		}
	}
	if b := w.BackUp("")[0].Backup; b.Method != workload.Pause || len(b.Unsafe) > 0 {
		w.Errorf("got the backup %+v", b)
	}
	require.NoError(w, w.Drill())
	w.MustRestore("git", volumerestore.Options{KeepOld: true})
	w.Want(dir, files{"state/main": volumetest.Sqlite, "state/main-wal": "paused", "state/main-shm": "paused", "state/other": "paused", "Thumbs.db": "paused"})
	if info, err := os.Stat(dir); err != nil || info.Mode().Perm() != 0o755 {
		w.Errorf("the volume has %v: %v", info.Mode(), err)
	}
}

func testTooLarge(w *world) {
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Set: []string{"*:pause.max=50ms"}})
	w.Deploy("mongo", nil, volumetest.VolumeAt("mongo", "/data"))
	w.Write(w.Nodes["n1"].VolumeDir("mongo"), files{"WiredTiger": "1"})
	keepWriting(w, w.Nodes["n1"].VolumeDir("mongo")+"/collection")
	w.Nodes["n1"].OnEvent = func(event string) {
		if strings.HasPrefix(event, "pause") {
			time.Sleep(100 * time.Millisecond) // a slow dockerd
		}
	}
	w.BackUp("--set mongo:pause.max=1m")
	if w.CountSteps("took longer than") != 1 || len(w.Backups("mongo")) > 0 {
		w.Errorf("want a pause that ends, and no live copy: %q", w.Steps)
	}
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Set: []string{"*:pause.max=1ms"}})
	for i := range 30 {
		keepWriting(w, fmt.Sprint(w.Nodes["n1"].VolumeDir("mongo"), "/index-", i))
	}
	w.BackUp("MongoDB")
	if w.CountSteps("paused") > 0 {
		w.Errorf("a pause was tried in vain: %q", w.Steps)
	}
	w.WantStatus("mongo=unprotected data-backup-failed no-data-backup")

	w.Edit("mongo", func(s *workload.Service) { s.Labels = volumetest.Labels(".pause=false") })
	w.BackUp("")
	w.WantStatus("mongo=unprotected live-database")

	w.Edit("mongo", func(s *workload.Service) { s.Labels = nil })
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Set: []string{"mongo:pause.max=1m"}})
	w.BackUp("")
	w.WantStatus("mongo=protected")
}

// testNestedDatabase has the layout of a platform, whose own service mounts the data of all others.
func testNestedDatabase(w *world) {
	top := w.Nodes["n1"].Binds + "/platform"
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
	all := files{"settings.sqlite": "settings", "apps/db/PG_VERSION": "15", "apps/db/base/1": "rows", "apps/web/index": "page"}
	w.Write(top, all)
	w.Deploy("db", nil, volumetest.BindAt(top+"/apps/db", "/db"))
	w.Deploy("platform", nil, volumetest.BindAt(top, "/platform"))
	w.Deploy("web", nil, volumetest.BindAt(top+"/apps/web", "/web"))
	w.BackUp("")
	w.WantStatus("db=protected platform=protected web=protected")
	if problems := w.LoseAll(map[string]string{"n1": "n1"})(); len(problems) > 0 {
		w.Error(problems)
	}
	w.Want(top, all)
}

func testTaskBinds(w *world) {
	n, dir := w.Nodes["n1"], w.TempDir()
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
	w.Write(dir, files{"photo": "1"})
	w.Deploy("web", nil, volumetest.BindAt(dir, "/data"))
	w.BackUp("swarmdr setup --bind-path " + dir)
	n.Host.Config.Volumes.TaskBinds = true
	w.BackUp("")
	w.Scale("web", 0)
	w.BackUp("")

	w.Deploy("monitor", nil, volumetest.BindAt(filepath.Dir(n.Dir), "/host"))
	w.BackUp("of Docker or of swarmdr", "monitor")
}

func testImages(w *world) {
	build := func(name, contents string) { require.NoError(w, w.Nodes["n1"].TagImage(w.Context(), contents, name)) }
	use := func(service, image string) { w.Edit(service, func(s *workload.Service) { s.Image = image }) }
	wantImage := func(nodeID, name, want string) {
		w.Helper()
		if got, _ := w.Nodes[nodeID].Image(w.Context(), name); got == nil || got.ID != want {
			w.Errorf("%s has %+v as %s, want %s", nodeID, got, name, want)
		}
	}
	w.Deploy("api", nil, volumetest.VolumeAt("api", "/data"))
	w.Deploy("proxy", nil)
	w.Deploy("web", nil)
	w.Write(w.Nodes["n1"].VolumeDir("api"), files{"a": "1"})
	build("app:latest", "first")
	use("api", "app:latest")
	use("web", "app:latest")
	use("proxy", "nginx@sha256:"+strings.Repeat("0", 64))
	w.WantStatus("api=unprotected proxy=protected web=unprotected data-unprotected no-image-backup")

	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
	for _, want := range []int{1, 0} {
		w.BackUp("")
		if w.CountSteps("saving the image") != want {
			w.Errorf("want %d copies of the image: %q", want, w.Steps)
		}
	}
	w.Deploy("later", nil)
	use("later", "app:latest")
	w.BackUp("")
	if w.CountSteps("saving the image") > 0 {
		w.Errorf("the image was saved again: %q", w.Steps)
	}
	w.WantStatus("api=protected later=protected proxy=protected web=protected")
	require.NoError(w, w.Drill())
	w.MustRestore("later", volumerestore.Options{})
	wantImage("n2", "app:latest", "first")

	build("app:latest", "second")
	if step := w.MustRestore("api", volumerestore.Options{KeepOld: true}); !strings.Contains(step.String(), "now stands for another image") {
		w.Errorf("the restore does not warn of the new image: %s", step)
	}
	w.Nodes["n2"] = w.Nodes["n1"]
	w.WantStatus("api=unprotected later=unprotected proxy=protected web=unprotected no-image-backup no-image-backup no-image-backup")
	w.BackUp("")
	if problems := w.LoseAll(map[string]string{"n1": "n1"})(); len(problems) > 0 {
		w.Error(problems)
	}
	wantImage("n1", "app:latest", "second")
}

func testOutside(w *world) {
	n := w.Nodes["n2"]
	n.Run("traefik", "", engine.ContainerMount{Volume: "certificates", Target: "/acme"}, engine.ContainerMount{Path: "/var/run/docker.sock"})
	w.Write(n.VolumeDir("certificates"), files{"acme.json": "keys"})
	w.Deploy("web", nil)
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
	w.WantStatus("web=protected outside-container")
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Include: []string{"certificates"}})
	w.BackUp("")
	w.WantStatus("web=protected _certificates=protected")
	if want := []string{"traefik on n2"}; !slices.Equal(w.Report().Data.Outside, want) || !slices.Equal(w.State.Policy.Runs.Outside, want) {
		w.Errorf("the container is not listed: %v", w.State.Policy.Runs)
	}
	_, err := w.Restore("_certificates", volumerestore.Options{KeepOld: true})
	w.WantError(err, "container traefik still uses")
	if problems := w.LoseAll(map[string]string{"n2": "n2"})(); len(problems) > 0 {
		w.Error(problems)
	}
	w.Want(w.Nodes["n2"].VolumeDir("certificates"), files{"acme.json": "keys"})
	w.MustRestore("_certificates", volumerestore.Options{KeepOld: true})
	if labels := w.State.Nodes[1].Labels; len(labels) > 0 {
		w.Errorf("the node keeps the labels %v", labels)
	}
}

func testLostPolicy(w *world) {
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
	w.Deploy("db", nil, volumetest.VolumeAt("rows", "/db"))
	w.BackUp("")
	w.SetPolicy("", volumebackup.PolicyChange{})
	if len(w.BackUp("")) != 1 {
		w.Error("the backups have ended with the config of the policy")
	}
	w.WantStatus("db=protected data-backup-labels")
	w.SetPolicy(workload.LabelledData, volumebackup.PolicyChange{})
	w.WantStatus("db=unprotected data-unprotected")
}
