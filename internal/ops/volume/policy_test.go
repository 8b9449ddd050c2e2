package volume

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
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
	concurrently(t, tests)
}

func (w *world) EditPolicy(_ context.Context, edit func(*workload.Policy) error) (bool, error) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	return true, edit(&w.state.Policy)
}

func (w *world) setPolicy(volumes string, c PolicyChange) {
	w.Helper()
	_, err := w.EditPolicy(w.Context(), func(p *workload.Policy) error { p.Volumes = volumes; return c.apply(p) })
	require.NoError(w, err)
}

func (w *world) report() *health.Report {
	check := func(ctx context.Context, _ *host.Host, x *inventory.Inventory) ([]health.NodeReport, error) {
		s := w.open()
		s.inventory, s.self.NodeID = x, "n1"
		return s.checkNodes(ctx), nil
	}
	data := health.ReadDataBackups(w.Context(), w.host, w.cluster, w.inventory().Model, check)
	return &health.Report{Data: data, Snapshots: []health.Snapshot{{At: data.At}}, SnapshotsAt: data.At}
}

// wantStatus takes SERVICE=STATE for each service, and then the codes of all warnings.
func (w *world) wantStatus(want string) {
	w.Helper()
	var got []string
	r := w.report()
	for _, p := range r.Protection() {
		got = append(got, p.Service+"="+p.State)
	}
	for _, f := range r.Problems() {
		if f.Status != quorum.StatusOK {
			got = append(got, f.Code)
		}
	}
	if strings.Join(got, " ") != want {
		w.Errorf("the status is %q, want %q\n%+v", got, want, r.Problems())
	}
}

var sqlite = "SQLite format 3\x00" + strings.Repeat("\x00", 512-16)

func testStates(w *world) {
	w.deploy("db", nil, volumeAt("rows", "/db"))
	w.deploy("web", nil)
	w.write(w.nodes["n1"].VolumeDir("rows"), files{"table": "1"})
	w.wantStatus("db=unprotected web=protected data-unprotected")
	if len(w.backUp("")) > 0 {
		w.Error("a swarm without a policy has begun backups")
	}
	w.wantError(w.drill(), "there is no backup of db")

	w.setPolicy(workload.ExternalData, PolicyChange{})
	w.wantStatus("db=excluded web=protected")

	w.setPolicy(workload.AllData, PolicyChange{})
	w.deploy("later", nil, volumeAt("uploads", "/data"))
	w.deploy("stopped", nil, volumeAt("never", "/data"))
	w.scale("stopped", 0)
	w.wantStatus("db=unprotected later=unprotected stopped=unprotected web=protected no-data-backup no-data-backup no-data-backup")
	if r := w.report(); !r.Data.Waiting || !slices.Equal(r.Data.Pending, []string{"stopped"}) {
		w.Errorf("tasks that have just started are pending: %v", r.Data.Pending)
	}
	w.backUp("")
	w.wantStatus("db=protected later=protected stopped=protected web=protected")
	require.NoError(w, w.drill())

	w.nodes["n1"].Host.Config.Volumes.Restic = "/absent"
	w.backUp("restic", "db")
	w.wantStatus("db=protected later=protected stopped=protected web=protected restic-unusable data-backup-failed")
}

func testExclusions(w *world) {
	w.setPolicy(workload.AllData, PolicyChange{Exclude: []string{"service:cache", "stack:monitoring", "Mount: scratch", "files:*.log", "files:/tmp/"}})
	w.deploy("cache", nil, volumeAt("cache", "/data"))
	w.deploy("host", nil, bindAt("/etc/passwd", "/etc/passwd"))
	w.deploy("metrics", map[string]string{workload.StackLabel: "monitoring"}, volumeAt("metrics", "/data"))
	w.deploy("opted-in", map[string]string{workload.StackLabel: "monitoring", workload.BackupLabel: "true"}, volumeAt("boards", "/data"))
	w.deploy("opted-out", labels("=false"), volumeAt("out", "/data"))
	w.deploy("web", nil, volumeAt("site", "/site"), volumeAt("scratch", "/scratch"))
	dir := w.nodes["n1"].VolumeDir("site")
	kept := files{"index": "1", "a/tmp/photo": "2", "level/MANIFEST-000001": "3", "level/000003.log": "the journal of a database"}
	w.write(dir, kept)
	w.write(dir, files{"a/access.log": "", "tmp/upload": "", "tmp/cache.sqlite": ""})
	for _, stopped := range []bool{false, true} {
		if stopped {
			w.scale("web", 0)
		}
		if outcomes := w.backUp(""); len(outcomes) != 2 || len(outcomes[1].Backup.Parts) != 1 {
			w.Fatalf("want the site and the boards: %+v", outcomes)
		}
		w.wantStatus("cache=excluded host=excluded metrics=excluded opted-in=protected opted-out=excluded web=protected")
		w.mustRestore("web", RestoreOptions{KeepOld: true})
		w.want(dir, kept)
	}
}

// testAnonymousVolume has a cache whose VOLUME has the path below which the host keeps the data of another service.
func testAnonymousVolume(w *world) {
	n, anonymous := w.nodes["n1"], strings.Repeat("a", 64)
	w.setPolicy(workload.AllData, PolicyChange{})
	w.write(n.Binds, files{"uploads/photo": "1"})
	w.deploy("cache", nil)
	w.deploy("shop", nil, bindAt(n.Binds+"/uploads", "/uploads"))
	n.Run("cache.2", "cache", engine.ContainerMount{Volume: anonymous, Target: n.Binds})
	w.write(n.VolumeDir(anonymous), files{"appendonly.aof": "keys"})
	w.backUp("")
	w.wantStatus("cache=unprotected shop=protected anonymous-volume")

	_, advice, _ := strings.Cut(w.report().Problems()[0].Text, "--exclude ")
	w.setPolicy(workload.AllData, PolicyChange{Exclude: []string{strings.Trim(advice, "`'")}})
	if len(w.backUp("")) != 1 {
		w.Errorf("the advice --exclude %s has ended the backups of shop", advice)
	}
	w.wantStatus("cache=protected shop=protected")
}

// testAllFilesPause changes all files when the pause ends.
func testAllFilesPause(w *world) {
	tier.NeedRootUser(w.T)
	w.setPolicy(workload.AllData, PolicyChange{})
	w.deploy("git", nil, volumeAt("git", "/data"))
	dir := w.nodes["n1"].VolumeDir("git")
	w.write(dir, files{"state/main": sqlite, "state/main-wal": "paused", "state/main-shm": "paused", "state/other": "paused", "Thumbs.db": "paused"})
	require.NoError(w, os.Chown(dir+"/state", 1001, 1002))
	stop := w.keepWriting(dir + "/lock")
	w.nodes["n1"].OnEvent = func(event string) {
		if strings.HasPrefix(event, "pause") {
			stop()
			require.NoError(w, os.Remove(dir+"/lock"))
		}
		if strings.HasPrefix(event, "unpause") {
			w.write(dir, files{"state/main": "later", "state/main-wal": "later", "state/main-journal": "later", "state/other": "later", "Thumbs.db": "later"})
		}
	}
	if b := w.backUp("")[0].Backup; b.Method != workload.Pause || len(b.Unsafe) > 0 {
		w.Errorf("got the backup %+v", b)
	}
	require.NoError(w, w.drill())
	w.mustRestore("git", RestoreOptions{KeepOld: true})
	w.want(dir, files{"state/main": sqlite, "state/main-wal": "paused", "state/main-shm": "paused", "state/other": "paused", "Thumbs.db": "paused"})
	if info, err := os.Stat(dir); err != nil || info.Mode().Perm() != 0o755 {
		w.Errorf("the volume has %v: %v", info.Mode(), err)
	}
}

func testTooLarge(w *world) {
	w.setPolicy(workload.AllData, PolicyChange{Set: []string{"*:pause.max=50ms"}})
	w.deploy("mongo", nil, volumeAt("mongo", "/data"))
	w.write(w.nodes["n1"].VolumeDir("mongo"), files{"WiredTiger": "1"})
	w.keepWriting(w.nodes["n1"].VolumeDir("mongo") + "/collection")
	w.nodes["n1"].OnEvent = func(event string) {
		if strings.HasPrefix(event, "pause") {
			time.Sleep(100 * time.Millisecond) // a slow dockerd
		}
	}
	w.backUp("--set mongo:pause.max=1m")
	if w.countSteps("took longer than") != 1 || len(w.backups("mongo")) > 0 {
		w.Errorf("want a pause that ends, and no live copy: %q", w.steps)
	}
	w.setPolicy(workload.AllData, PolicyChange{Set: []string{"*:pause.max=1ms"}})
	for i := range 30 {
		w.keepWriting(fmt.Sprint(w.nodes["n1"].VolumeDir("mongo"), "/index-", i))
	}
	w.backUp("MongoDB")
	if w.countSteps("paused") > 0 {
		w.Errorf("a pause was tried in vain: %q", w.steps)
	}
	w.wantStatus("mongo=unprotected data-backup-failed no-data-backup")

	w.edit("mongo", func(s *workload.Service) { s.Labels = labels(".pause=false") })
	w.backUp("")
	w.wantStatus("mongo=unprotected live-database")

	w.edit("mongo", func(s *workload.Service) { s.Labels = nil })
	w.setPolicy(workload.AllData, PolicyChange{Set: []string{"mongo:pause.max=1m"}})
	w.backUp("")
	w.wantStatus("mongo=protected")
}

// testNestedDatabase has the layout of a platform, whose own service mounts the data of all others.
func testNestedDatabase(w *world) {
	top := w.nodes["n1"].Binds + "/platform"
	w.setPolicy(workload.AllData, PolicyChange{})
	all := files{"settings.sqlite": "settings", "apps/db/PG_VERSION": "15", "apps/db/base/1": "rows", "apps/web/index": "page"}
	w.write(top, all)
	w.deploy("db", nil, bindAt(top+"/apps/db", "/db"))
	w.deploy("platform", nil, bindAt(top, "/platform"))
	w.deploy("web", nil, bindAt(top+"/apps/web", "/web"))
	w.backUp("")
	w.wantStatus("db=protected platform=protected web=protected")
	if problems := w.loseAll(map[string]string{"n1": "n1"})(); len(problems) > 0 {
		w.Error(problems)
	}
	w.want(top, all)
}

func testTaskBinds(w *world) {
	n, dir := w.nodes["n1"], w.TempDir()
	w.setPolicy(workload.AllData, PolicyChange{})
	w.write(dir, files{"photo": "1"})
	w.deploy("web", nil, bindAt(dir, "/data"))
	w.backUp("swarmdr setup --bind-path " + dir)
	n.Host.Config.Volumes.TaskBinds = true
	w.backUp("")
	w.scale("web", 0)
	w.backUp("")

	w.deploy("monitor", nil, bindAt(filepath.Dir(n.Dir), "/host"))
	w.backUp("of Docker or of swarmdr", "monitor")
}

func testImages(w *world) {
	build := func(name, contents string) { require.NoError(w, w.nodes["n1"].TagImage(w.Context(), contents, name)) }
	use := func(service, image string) { w.edit(service, func(s *workload.Service) { s.Image = image }) }
	wantImage := func(nodeID, name, want string) {
		w.Helper()
		if got, _ := w.nodes[nodeID].Image(w.Context(), name); got == nil || got.ID != want {
			w.Errorf("%s has %+v as %s, want %s", nodeID, got, name, want)
		}
	}
	w.deploy("api", nil, volumeAt("api", "/data"))
	w.deploy("proxy", nil)
	w.deploy("web", nil)
	w.write(w.nodes["n1"].VolumeDir("api"), files{"a": "1"})
	build("app:latest", "first")
	use("api", "app:latest")
	use("web", "app:latest")
	use("proxy", "nginx@sha256:"+strings.Repeat("0", 64))
	w.wantStatus("api=unprotected proxy=protected web=unprotected data-unprotected no-image-backup")

	w.setPolicy(workload.AllData, PolicyChange{})
	for _, want := range []int{1, 0} {
		w.backUp("")
		if w.countSteps("saving the image") != want {
			w.Errorf("want %d copies of the image: %q", want, w.steps)
		}
	}
	w.deploy("later", nil)
	use("later", "app:latest")
	w.backUp("")
	if w.countSteps("saving the image") > 0 {
		w.Errorf("the image was saved again: %q", w.steps)
	}
	w.wantStatus("api=protected later=protected proxy=protected web=protected")
	require.NoError(w, w.drill())
	w.mustRestore("later", RestoreOptions{})
	wantImage("n2", "app:latest", "first")

	build("app:latest", "second")
	if step := w.mustRestore("api", RestoreOptions{KeepOld: true}); !strings.Contains(step.String(), "now stands for another image") {
		w.Errorf("the restore does not warn of the new image: %s", step)
	}
	w.nodes["n2"] = w.nodes["n1"]
	w.wantStatus("api=unprotected later=unprotected proxy=protected web=unprotected no-image-backup no-image-backup no-image-backup")
	w.backUp("")
	if problems := w.loseAll(map[string]string{"n1": "n1"})(); len(problems) > 0 {
		w.Error(problems)
	}
	wantImage("n1", "app:latest", "second")
}

func testOutside(w *world) {
	n := w.nodes["n2"]
	n.Run("traefik", "", engine.ContainerMount{Volume: "certificates", Target: "/acme"}, engine.ContainerMount{Path: "/var/run/docker.sock"})
	w.write(n.VolumeDir("certificates"), files{"acme.json": "keys"})
	w.deploy("web", nil)
	w.setPolicy(workload.AllData, PolicyChange{})
	w.wantStatus("web=protected outside-container")
	w.setPolicy(workload.AllData, PolicyChange{Include: []string{"certificates"}})
	w.backUp("")
	w.wantStatus("web=protected _certificates=protected")
	if want := []string{"traefik on n2"}; !slices.Equal(w.report().Data.Outside, want) || !slices.Equal(w.state.Policy.Runs.Outside, want) {
		w.Errorf("the container is not listed: %v", w.state.Policy.Runs)
	}
	_, err := w.restore("_certificates", RestoreOptions{KeepOld: true})
	w.wantError(err, "container traefik still uses")
	if problems := w.loseAll(map[string]string{"n2": "n2"})(); len(problems) > 0 {
		w.Error(problems)
	}
	w.want(w.nodes["n2"].VolumeDir("certificates"), files{"acme.json": "keys"})
	w.mustRestore("_certificates", RestoreOptions{KeepOld: true})
	if labels := w.state.Nodes[1].Labels; len(labels) > 0 {
		w.Errorf("the node keeps the labels %v", labels)
	}
}

func testLostPolicy(w *world) {
	w.setPolicy(workload.AllData, PolicyChange{})
	w.deploy("db", nil, volumeAt("rows", "/db"))
	w.backUp("")
	w.setPolicy("", PolicyChange{})
	if len(w.backUp("")) != 1 {
		w.Error("the backups have ended with the config of the policy")
	}
	w.wantStatus("db=protected data-backup-labels")
	w.setPolicy(workload.LabelledData, PolicyChange{})
	w.wantStatus("db=unprotected data-unprotected")
}

func TestBadRules(t *testing.T) {
	for want, c := range map[string]PolicyChange{
		"is not an exclusion":    {Exclude: []string{"db"}},
		"is not a valid pattern": {Exclude: []string{"files:*"}},
		"the host's system":      {Include: []string{"/etc/"}},
		"nor an absolute path":   {Include: []string{"srv/data"}},
		"no such label":          {Set: []string{"db:dumb=SECRET"}},
		"must be a duration":     {Set: []string{"db:pause.max=soon"}},
		"only pause.max":         {Set: []string{"*:dump=SECRET"}},
		"has the form":           {Set: []string{"dump=a:SECRET"}},
		"has no rule":            {Remove: []string{"db:dump=SECRET"}},
	} {
		if err := c.apply(&workload.Policy{}); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%+v: got %v, want %q", c, err, want)
		}
	}
}
