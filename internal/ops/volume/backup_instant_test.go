package volume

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
			w.setPolicy(workload.AllData, PolicyChange{})
			test(w)
		}
	}
	concurrently(t, tests)
}

// testInstantOfAllMounts reads a backup with two snapshots in each way.
func testInstantOfAllMounts(w *world) {
	n := w.nodes["n1"]
	nodetest.MountDisk(w.T, "ext4", n.Binds)
	db, git := n.Binds+"/db", n.Binds+"/git"
	w.write(db, files{"forge": sqlite})
	w.write(git, files{"HEAD": "1", "old": "1", "objects/caf\xe9": "1", "conf/app.ini": "1"})
	w.deploy("forge", nil, bindAt(db, "/db"), bindAt(git, "/git"), bindAt(git+"/conf/app.ini", "/app.ini"))
	w.keepWriting(db + "/lock")
	n.OnEvent = func(event string) {
		if strings.HasPrefix(event, "pause") {
			w.write(git, files{"HEAD": "paused", "new": "paused", "conf/app.ini": "paused"})
			require.NoError(w, os.Remove(git+"/old"))
		} else if strings.HasPrefix(event, "unpause") {
			w.write(git, files{"HEAD": "later", "newer": "later"})
		}
	}
	b := w.backUp("")[0].Backup
	n.OnEvent = nil
	if !b.Instant || b.Parts[1].ChangesSnapshot == "" {
		w.Fatalf("got the backup %+v", b)
	}
	record, err := os.ReadFile(filepath.Join(w.store, "volume-index", w.cluster, b.Name()+".txt"))
	if err != nil || !strings.HasPrefix(string(record), "swarmdr volume backup 3\n") {
		w.Errorf("an earlier release could restore the live copy alone: %v", err)
	}
	want, target := files{"HEAD": "paused", "new": "paused", "conf/app.ini": "paused"}, w.TempDir()
	f, err := ReadFiles(w.Context(), w.host, "forge", []string{"/git/[Hno][Eel][Awd]*", "/git/conf"}, w.restoreOptions(RestoreOptions{Cluster: w.cluster}))
	require.NoError(w, err)
	_, err = f.Extract(w.Context(), target, w.progress)
	require.NoError(w, err)
	w.want(target+"/git", want)
	require.NoError(w, w.drill())
	w.mustRestore("forge", RestoreOptions{KeepOld: true})
	got := w.seenFiles(git)
	if want["objects/caf\xe9"] = "1"; fmt.Sprint(got) != fmt.Sprint(want) {
		w.Errorf("the restore has %q, want %q", got, want)
	}
}

// seenFiles leaves out what --keep-old has kept.
func (w *world) seenFiles(dir string) files {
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
	for id, n := range w.nodes {
		w.preferred = id
		w.deploy("etcd-"+id, nil, volumeAt("etcd-"+id, "/data"))
		w.write(n.VolumeDir("etcd-"+id), files{"WiredTiger": "1"})
		w.keepWriting(n.VolumeDir("etcd-"+id) + "/wal")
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
			if _, err := w.open().backUp(w.Context(), BackupOptions{Services: services, Progress: w.progress}); err != nil {
				w.Error(err)
			}
		})
	}
	runs.Wait()
	if pauses.Load() != 3 || w.state.Policy.Runs.Pause != "" {
		w.Errorf("%d pauses have left the turn %q", pauses.Load(), w.state.Policy.Runs.Pause)
	}
}

func testInstantAdvice(w *world) {
	w.deploy("queue", nil, volumeAt("queue", "/data"))
	w.setPolicy(workload.AllData, PolicyChange{Set: []string{"*:pause.max=1ms"}})
	w.write(w.nodes["n1"].VolumeDir("queue"), files{"jobs": "1"})
	w.keepWriting(w.nodes["n1"].VolumeDir("queue") + "/head")
	w.nodes["n1"].OnEvent = func(string) { time.Sleep(10 * time.Millisecond) }
	if b := w.backUp("")[0].Backup; b.Instant || b.NotInstant == "" {
		w.Errorf("got the backup %+v", b)
	}
	w.wantStatus("queue=unprotected live-database")
	_, advice, _ := strings.Cut(fmt.Sprint(w.report().Problems()), "`swarmdr volume policy --set ")
	rule, _, _ := strings.Cut(advice, "`")
	if !strings.Contains(advice, "--set queue:pause=false`") {
		w.Errorf("the advice does not offer a live copy: %s", advice)
	}
	w.setPolicy(workload.AllData, PolicyChange{Set: []string{rule}})
	if b := w.backUp("", "queue")[0].Backup; !b.Instant || len(w.report().Problems()) > 0 {
		w.Errorf("after the advice, the backup is %+v, with the findings %v", b, w.report().Problems())
	}
	w.setPolicy(workload.AllData, PolicyChange{Set: []string{"queue:pause=false"}})
	w.backUp("", "queue")
	w.wantStatus("queue=protected")
}

// TestBusyFileOfLabelledService has no policy for all data.
func TestBusyFileOfLabelledService(t *testing.T) {
	w := newWorld(t, "n1")
	w.deploy("queue", labels(".pause.max=1ms"), volumeAt("queue", "/data"))
	w.write(w.nodes["n1"].VolumeDir("queue"), files{"jobs": "1"})
	w.keepWriting(w.nodes["n1"].VolumeDir("queue") + "/head")
	w.nodes["n1"].OnEvent = func(string) { time.Sleep(10 * time.Millisecond) }
	w.backUp("")
	w.wantStatus("queue=unprotected live-database")
}

// testFilesBesideLargeDatabase has a database that outgrows its pause after a good backup.
func testFilesBesideLargeDatabase(w *world) {
	w.deploy("app", nil, volumeAt("app", "/data"))
	dir := w.nodes["n1"].VolumeDir("app")
	w.write(dir, files{"db/WiredTiger": "1", "photo": "1"})
	w.backUp("")
	w.setPolicy(workload.AllData, PolicyChange{Set: []string{"*:pause.max=1ms"}})
	w.keepWriting(dir + "/db/journal")
	w.nodes["n1"].OnEvent = func(string) { time.Sleep(10 * time.Millisecond) }
	if b := w.backUp("--set app:pause.max=1m")[0].Backup; b == nil || !b.Parts[0].HasFiles() || len(b.Suspect) == 0 {
		w.Fatalf("want a live copy that a restore does not prefer, got %+v", b)
	}
	w.wantStatus("app=unprotected data-backup-failed no-data-backup")
	w.setPolicy(workload.AllData, PolicyChange{Set: []string{"app:pause.max=1m"}})
	w.backUp("")
	w.wantStatus("app=protected")
}

// testManyDatabases also has exclusions, which must stay out of each database.
func testManyDatabases(w *world) {
	w.setPolicy(workload.AllData, PolicyChange{Exclude: []string{"files:*.log"}, Set: []string{"*:pause.max=1m"}})
	w.deploy("tenants", nil, volumeAt("tenants", "/data"))
	dir, want := w.nodes["n1"].VolumeDir("tenants"), files{"caf\xe9/MANIFEST-000001": "1", "caf\xe9/000003.log": "rows"}
	for i := range 600 {
		want[fmt.Sprint(i, ".sqlite")] = "rows"
	}
	w.write(dir, want)
	w.write(dir, files{"access.log": "1"})
	if b := w.backUp("")[0].Backup; b.Method != workload.Pause || !b.Instant {
		w.Errorf("got the backup %+v", b)
	}
	w.mustRestore("tenants", RestoreOptions{KeepOld: true})
	w.want(dir, want)
}
