package backup_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/nastest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
)

// These tests wait for the real timeouts.
func TestBlockedMounts(t *testing.T) {
	tier.Need(t, tier.E2E)
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world, nastest.NAS){
		"library": testBlockedLibrary, "store": testBlockedStore, "own share": testBlockedOwnShare, "during a pause": testBlockedDuringPause,
	} {
		for kind, start := range map[string]func(*testing.T) nastest.NAS{"off": nastest.Start, "stalled": nastest.StartStalling} {
			tests[name+" "+kind] = func(t *testing.T) {
				w := newWorld(t, "n1")
				nas := start(t)
				w.Write(nas.Dir+"/files", volumetest.Photos)
				w.Nodes["n1"].Host.Config.Volumes.BindPaths = []string{nas.Dir, w.Nodes["n1"].Binds}
				w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
				test(w, nas)
			}
		}
	}
	volumetest.Concurrently(t, tests)
}

func switchOn(w *world, nas nastest.NAS) {
	nas.SwitchOn()
	require.NoError(w, errors.Join(mounts.Table{mounts.Read().Of(nas.Dir)}.Check(w.Context(), time.Hour)...))
}

func testBlockedLibrary(w *world, nas nastest.NAS) {
	local := w.Nodes["n1"].Binds + "/db"
	w.Write(local, files{"app.db": volumetest.Sqlite})
	w.Deploy("db", nil, volumetest.BindAt(local, "/db"))
	w.Deploy("player", volumetest.Labels("=false"), volumetest.BindAt(nas.Dir+"/files", "/films"))
	nas.SwitchOff()
	w.BackUp("")
	w.Write(local, volumetest.Photos)
	w.MustRestore("db", volumerestore.Options{KeepOld: true})
	w.Want(local, files{"app.db": volumetest.Sqlite})
	if f := finding(w, quorum.CodeDataNode); !f.MountBlocked || !strings.Contains(f.Text, "on n1, the mount "+nas.Point+" does not answer") {
		w.Errorf("status has the finding %+v", f)
	}
	switchOn(w, nas)
	nas.SwitchOff()
	time.AfterFunc(15*time.Second, nas.SwitchOn)
	w.WantStatus("db=protected player=excluded")
}

func testBlockedStore(w *world, nas nastest.NAS) {
	w.Host.Config.Stores = slices.Insert(w.Host.Config.Stores, 0, config.Store{URL: "file://" + nas.Dir + "/store"})
	w.Nodes["n1"].Host.Config.Stores = w.Host.Config.Stores
	dir := w.DeployApp()
	newer := files{"photo": volumetest.NewerPhoto}
	w.Write(dir, newer)
	nas.SwitchOff()
	w.BackUp("the mount " + nas.Point + " does not answer")
	r := w.Report()
	r.Local.ClusterID = w.Cluster
	if err := r.AddSnapshots(w.Context(), w.Host, ""); !r.SnapshotsBlocked || !r.Data.MountBlocked {
		w.Errorf("the blocked mount is not recognized in %q and %q", err, r.Data.Error)
	}
	w.Empty(dir)
	w.MustRestore("app", volumerestore.Options{})
	w.Want(dir, newer)
	switchOn(w, nas)
	if stores := w.BackUp("")[0].Stores; len(stores) != 2 {
		w.Errorf("the backup is in %q", stores)
	}
}

func testBlockedOwnShare(w *world, nas nastest.NAS) {
	w.Deploy("app", nil, volumetest.BindAt(nas.Dir+"/files", "/files"), volumetest.VolumeAt("own", "/own"))
	own := w.Nodes["n1"].VolumeDir("own")
	w.Write(own, files{"rows": "old"})
	w.BackUp("")
	w.Write(own, files{"rows": "new"})
	nas.SwitchOff()
	w.BackUp("does not answer")
	if advice := w.Findings("app"); strings.Contains(advice, "volume restore") {
		w.Errorf("nothing is lost, but the advice is: %s", advice)
	}
	switchOn(w, nas)
	w.Empty(own)
	w.Empty(nas.Dir + "/files")
	w.MustRestore("app", volumerestore.Options{})
	w.Want(own, files{"rows": "new"})
	w.Want(nas.Dir+"/files", volumetest.Photos)
}

func testBlockedDuringPause(w *world, nas nastest.NAS) {
	w.Deploy("app", volumetest.Labels(".pause=1h"), volumetest.BindAt(nas.Dir+"/files", "/files"))
	w.OnStep = func(step string) {
		if step == "the tasks are paused" {
			nas.SwitchOff()
		} else if strings.HasPrefix(step, "copying") {
			w.Write(nas.Disk+"/files", files{"changed": step})
		}
	}
	w.BackUp("does not answer")
	if all, _ := w.Nodes["n1"].Containers(w.Context()); all[0].Paused {
		w.Error("the container is still paused")
	}
	w.OnStep = func(string) {}
	switchOn(w, nas)
	w.BackUp("")
}

// A share is downloaded only after its tasks have stopped. Its copy is in the service's own backup, or in another one.
func TestFailedDownloadChangesNothing(t *testing.T) {
	t.Parallel()
	tests := map[string]func(*testing.T){}
	for _, copier := range []string{"app", "other"} {
		tests[copier] = func(t *testing.T) {
			w := newWorld(t, "n1")
			dir := w.SharedDirectory()
			w.Deploy("app", volumetest.Labels("=true"), volumetest.VolumeAt("own", "/own"), volumetest.BindAt(dir, "/data"))
			w.Deploy("other", volumetest.Labels("=true"), volumetest.BindAt(dir, "/data"))
			own := w.Nodes["n1"].VolumeDir("own")
			w.Write(own, volumetest.Photos)
			w.BackUp("", "app")
			w.BackUp("", copier)
			newer := files{"photo": volumetest.NewerPhoto}
			w.Write(own, newer)
			w.Write(dir, newer)
			w.OnStep = func(step string) {
				if step == "restoring path "+dir {
					require.NoError(w, os.Rename(w.Store+"/volume-data", w.Store+"/gone"))
				}
			}
			_, err := w.Restore("app", volumerestore.Options{KeepOld: true})
			w.WantError(err, "restore path "+dir)
			w.Want(filepath.Dir(own), files{"_data/photo": volumetest.NewerPhoto})
			w.Want(dir, newer)
			w.WantAllReleased()
		}
	}
	volumetest.Concurrently(t, tests)
}
