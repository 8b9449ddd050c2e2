package volume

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
				w.write(nas.Dir+"/files", photos)
				w.nodes["n1"].Host.Config.Volumes.BindPaths = []string{nas.Dir, w.nodes["n1"].Binds}
				w.setPolicy(workload.AllData, PolicyChange{})
				test(w, nas)
			}
		}
	}
	concurrently(t, tests)
}

func (w *world) switchOn(nas nastest.NAS) {
	nas.SwitchOn()
	require.NoError(w, errors.Join(mounts.Table{mounts.Read().Of(nas.Dir)}.Check(w.Context(), time.Hour)...))
}

func testBlockedLibrary(w *world, nas nastest.NAS) {
	local := w.nodes["n1"].Binds + "/db"
	w.write(local, files{"app.db": sqlite})
	w.deploy("db", nil, bindAt(local, "/db"))
	w.deploy("player", labels("=false"), bindAt(nas.Dir+"/files", "/films"))
	nas.SwitchOff()
	w.backUp("")
	w.write(local, photos)
	w.mustRestore("db", RestoreOptions{KeepOld: true})
	w.want(local, files{"app.db": sqlite})
	if f := w.finding(quorum.CodeDataNode); !f.MountBlocked || !strings.Contains(f.Text, "on n1, the mount "+nas.Point+" does not answer") {
		w.Errorf("status has the finding %+v", f)
	}
	w.switchOn(nas)
	nas.SwitchOff()
	time.AfterFunc(15*time.Second, nas.SwitchOn)
	w.wantStatus("db=protected player=excluded")
}

func testBlockedStore(w *world, nas nastest.NAS) {
	w.host.Config.Stores = slices.Insert(w.host.Config.Stores, 0, config.Store{URL: "file://" + nas.Dir + "/store"})
	w.nodes["n1"].Host.Config.Stores = w.host.Config.Stores
	dir := w.deployApp()
	newer := files{"photo": newerPhoto}
	w.write(dir, newer)
	nas.SwitchOff()
	w.backUp("the mount " + nas.Point + " does not answer")
	r := w.report()
	r.Local.ClusterID = w.cluster
	if err := r.AddSnapshots(w.Context(), w.host, ""); !r.SnapshotsBlocked || !r.Data.MountBlocked {
		w.Errorf("the blocked mount is not recognized in %q and %q", err, r.Data.Error)
	}
	w.empty(dir)
	w.mustRestore("app", RestoreOptions{})
	w.want(dir, newer)
	w.switchOn(nas)
	if stores := w.backUp("")[0].Stores; len(stores) != 2 {
		w.Errorf("the backup is in %q", stores)
	}
}

func testBlockedOwnShare(w *world, nas nastest.NAS) {
	w.deploy("app", nil, bindAt(nas.Dir+"/files", "/files"), volumeAt("own", "/own"))
	own := w.nodes["n1"].VolumeDir("own")
	w.write(own, files{"rows": "old"})
	w.backUp("")
	w.write(own, files{"rows": "new"})
	nas.SwitchOff()
	w.backUp("does not answer")
	if advice := w.findings("app"); strings.Contains(advice, "volume restore") {
		w.Errorf("nothing is lost, but the advice is: %s", advice)
	}
	w.switchOn(nas)
	w.empty(own)
	w.empty(nas.Dir + "/files")
	w.mustRestore("app", RestoreOptions{})
	w.want(own, files{"rows": "new"})
	w.want(nas.Dir+"/files", photos)
}

func testBlockedDuringPause(w *world, nas nastest.NAS) {
	w.deploy("app", labels(".pause=1h"), bindAt(nas.Dir+"/files", "/files"))
	w.onStep = func(step string) {
		if step == "the tasks are paused" {
			nas.SwitchOff()
		} else if strings.HasPrefix(step, "copying") {
			w.write(nas.Disk+"/files", files{"changed": step})
		}
	}
	w.backUp("does not answer")
	if all, _ := w.nodes["n1"].Containers(w.Context()); all[0].Paused {
		w.Error("the container is still paused")
	}
	w.onStep = func(string) {}
	w.switchOn(nas)
	w.backUp("")
}

// A share is downloaded only after its tasks have stopped. Its copy is in the service's own backup, or in another one.
func TestFailedDownloadChangesNothing(t *testing.T) {
	t.Parallel()
	tests := map[string]func(*testing.T){}
	for _, copier := range []string{"app", "other"} {
		tests[copier] = func(t *testing.T) {
			w := newWorld(t, "n1")
			dir := w.sharedDirectory()
			w.deploy("app", labels("=true"), volumeAt("own", "/own"), bindAt(dir, "/data"))
			w.deploy("other", labels("=true"), bindAt(dir, "/data"))
			own := w.nodes["n1"].VolumeDir("own")
			w.write(own, photos)
			w.backUp("", "app")
			w.backUp("", copier)
			newer := files{"photo": newerPhoto}
			w.write(own, newer)
			w.write(dir, newer)
			w.onStep = func(step string) {
				if step == "restoring path "+dir {
					require.NoError(w, os.Rename(w.store+"/volume-data", w.store+"/gone"))
				}
			}
			_, err := w.restore("app", RestoreOptions{KeepOld: true})
			w.wantError(err, "restore path "+dir)
			w.want(filepath.Dir(own), files{"_data/photo": newerPhoto})
			w.want(dir, newer)
			w.wantAllReleased()
		}
	}
	concurrently(t, tests)
}
