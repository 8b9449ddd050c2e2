package backup_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestInstants(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"all mounts": testInstantOfAllMounts, "one pause at a time": testOnePauseAtATime, "advice": testInstantAdvice, "many databases": testManyDatabases,
		"beside a large database": testFilesBesideLargeDatabase,
	} {
		tests[name] = func(t *testing.T) {
			w := newWorld(t, "n1", "n2", "n3")
			w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
			test(w)
		}
	}
	volumetest.Concurrently(t, tests)
}

// testInstantOfAllMounts reads a backup with two snapshots in each way.
func testInstantOfAllMounts(w *world) {
	n := w.Nodes["n1"]
	nodetest.MountDisk(w.T, "ext4", n.Binds)
	db, git := n.Binds+"/db", n.Binds+"/git"
	w.Write(db, files{"forge": volumetest.Sqlite})
	w.Write(git, files{"HEAD": "1", "old": "1", "objects/caf\xe9": "1", "conf/app.ini": "1"})
	w.Deploy("forge", nil, volumetest.BindAt(db, "/db"), volumetest.BindAt(git, "/git"), volumetest.BindAt(git+"/conf/app.ini", "/app.ini"))
	keepWriting(w, db+"/lock")
	n.OnEvent = func(event string) {
		if strings.HasPrefix(event, "pause") {
			w.Write(git, files{"HEAD": "paused", "new": "paused", "conf/app.ini": "paused"})
			require.NoError(w, os.Remove(git+"/old"))
		} else if strings.HasPrefix(event, "unpause") {
			w.Write(git, files{"HEAD": "later", "newer": "later"})
		}
	}
	b := w.BackUp("")[0].Backup
	n.OnEvent = nil
	if !b.Instant || b.Parts[1].ChangesSnapshot == "" {
		w.Fatalf("got the backup %+v", b)
	}
	record, err := os.ReadFile(filepath.Join(w.Store, "volume-index", w.Cluster, b.Name()+".txt"))
	if err != nil || !strings.HasPrefix(string(record), "swarmdr volume backup 3\n") {
		w.Errorf("an earlier release could restore the live copy alone: %v", err)
	}
	want, target := files{"HEAD": "paused", "new": "paused", "conf/app.ini": "paused"}, w.TempDir()
	f, err := volumerestore.ReadFiles(w.Context(), w.Host, "forge", []string{"/git/[Hno][Eel][Awd]*", "/git/conf"}, w.RestoreOptions(volumerestore.Options{Cluster: w.Cluster}))
	require.NoError(w, err)
	_, err = f.Extract(w.Context(), target, w.Progress)
	require.NoError(w, err)
	w.Want(target+"/git", want)
	require.NoError(w, w.Drill())
	w.MustRestore("forge", volumerestore.Options{KeepOld: true})
	got := seenFiles(w, git)
	if want["objects/caf\xe9"] = "1"; fmt.Sprint(got) != fmt.Sprint(want) {
		w.Errorf("the restore has %q, want %q", got, want)
	}
}

// seenFiles leaves out what --keep-old has kept.
func seenFiles(w *world, dir string) files {
	all := nodetest.Files(w.T, dir)
	for name := range all {
		if strings.Contains(name, ".swarmdr-") {
			delete(all, name)
		}
	}
	return all
}

// testOnePauseAtATime has one member of a database on each node, and two runs at once.
func testOnePauseAtATime(w *world) {
	var paused, pauses atomic.Int32
	for id, n := range w.Nodes {
		w.Preferred = id
		w.Deploy("etcd-"+id, nil, volumetest.VolumeAt("etcd-"+id, "/data"))
		w.Write(n.VolumeDir("etcd-"+id), files{"WiredTiger": "1"})
		keepWriting(w, n.VolumeDir("etcd-"+id)+"/wal")
		n.OnEvent = func(event string) {
			if strings.HasPrefix(event, "unpause") {
				paused.Add(-1)
			} else if strings.HasPrefix(event, "pause") {
				pauses.Add(1)
				if paused.Add(1) > 1 {
					w.Error("two members are paused at once")
				}
				time.Sleep(500 * time.Millisecond)
			}
		}
	}
	var runs sync.WaitGroup
	for _, services := range [][]string{{"etcd-n1", "etcd-n2"}, {"etcd-n3"}} {
		runs.Go(func() {
			if _, err := volumebackup.RunIn(w.Context(), w.Open(), volumebackup.Options{Services: services, Progress: w.Progress}); err != nil {
				w.Error(err)
			}
		})
	}
	runs.Wait()
	if pauses.Load() != 3 || w.State.Policy.Runs.Pause != "" {
		w.Errorf("%d pauses have left the turn %q", pauses.Load(), w.State.Policy.Runs.Pause)
	}
}

func testInstantAdvice(w *world) {
	w.Deploy("queue", nil, volumetest.VolumeAt("queue", "/data"))
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Set: []string{"*:pause.max=1ms"}})
	w.Write(w.Nodes["n1"].VolumeDir("queue"), files{"jobs": "1"})
	keepWriting(w, w.Nodes["n1"].VolumeDir("queue")+"/head")
	w.Nodes["n1"].OnEvent = func(string) { time.Sleep(10 * time.Millisecond) }
	if b := w.BackUp("")[0].Backup; b.Instant || b.NotInstant == "" {
		w.Errorf("got the backup %+v", b)
	}
	w.WantStatus("queue=unprotected live-database")
	_, advice, _ := strings.Cut(fmt.Sprint(w.Report().Problems()), "`swarmdr volume policy --set ")
	rule, _, _ := strings.Cut(advice, "`")
	if !strings.Contains(advice, "--set queue:pause=false`") {
		w.Errorf("the advice does not offer a live copy: %s", advice)
	}
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Set: []string{rule}})
	if b := w.BackUp("", "queue")[0].Backup; !b.Instant || len(w.Report().Problems()) > 0 {
		w.Errorf("after the advice, the backup is %+v, with the findings %v", b, w.Report().Problems())
	}
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Set: []string{"queue:pause=false"}})
	w.BackUp("", "queue")
	w.WantStatus("queue=protected")
}

// TestBusyFileOfLabelledService has no policy for all data.
func TestBusyFileOfLabelledService(t *testing.T) {
	w := newWorld(t, "n1")
	w.Deploy("queue", volumetest.Labels(".pause.max=1ms"), volumetest.VolumeAt("queue", "/data"))
	w.Write(w.Nodes["n1"].VolumeDir("queue"), files{"jobs": "1"})
	keepWriting(w, w.Nodes["n1"].VolumeDir("queue")+"/head")
	w.Nodes["n1"].OnEvent = func(string) { time.Sleep(10 * time.Millisecond) }
	w.BackUp("")
	w.WantStatus("queue=unprotected live-database")
}

// testFilesBesideLargeDatabase has a database that outgrows its pause after a good backup.
func testFilesBesideLargeDatabase(w *world) {
	w.Deploy("app", nil, volumetest.VolumeAt("app", "/data"))
	dir := w.Nodes["n1"].VolumeDir("app")
	w.Write(dir, files{"db/WiredTiger": "1", "photo": "1"})
	w.BackUp("")
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Set: []string{"*:pause.max=1ms"}})
	keepWriting(w, dir+"/db/journal")
	w.Nodes["n1"].OnEvent = func(string) { time.Sleep(10 * time.Millisecond) }
	if b := w.BackUp("--set app:pause.max=1m")[0].Backup; b == nil || !b.Parts[0].HasFiles() || len(b.Suspect) == 0 {
		w.Fatalf("want a live copy that a restore does not prefer, got %+v", b)
	}
	w.WantStatus("app=unprotected data-backup-failed no-data-backup")
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Set: []string{"app:pause.max=1m"}})
	w.BackUp("")
	w.WantStatus("app=protected")
}

// testManyDatabases also has exclusions, which must stay out of each database.
func testManyDatabases(w *world) {
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Exclude: []string{"files:*.log"}, Set: []string{"*:pause.max=1m"}})
	w.Deploy("tenants", nil, volumetest.VolumeAt("tenants", "/data"))
	dir, want := w.Nodes["n1"].VolumeDir("tenants"), files{"caf\xe9/MANIFEST-000001": "1", "caf\xe9/000003.log": "rows"}
	for i := range 600 {
		want[fmt.Sprint(i, ".sqlite")] = "rows"
	}
	w.Write(dir, want)
	w.Write(dir, files{"access.log": "1"})
	if b := w.BackUp("")[0].Backup; b.Method != workload.Pause || !b.Instant {
		w.Errorf("got the backup %+v", b)
	}
	w.MustRestore("tenants", volumerestore.Options{KeepOld: true})
	w.Want(dir, want)
}
