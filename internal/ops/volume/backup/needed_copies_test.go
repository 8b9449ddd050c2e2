package backup_test

import (
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// TestNeededCopies has histories in which a service or its advice depends on a copy that is not its own newest one.
func TestNeededCopies(t *testing.T) {
	tier.Need(t, tier.E2E)
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"another copier": testCopyOfEarlierCopier, "pinned": testCopyForPinnedService, "changed method": testCopyAfterChangedMethod,
		"moved": testCopyNamedAfterMove, "skipped": testCopySkippedWithAt,
	} {
		tests[name] = func(t *testing.T) {
			w := newWorld(t, "n1", "n2")
			w.Host.Config.Retention.Last = 1
			test(w)
		}
	}
	volumetest.Concurrently(t, tests)
}

// deploySearch adds a service that reads a share, and has a local volume.
func deploySearch(w *world, share, nodeID string) {
	mount := volumetest.BindAt(share, "/data")
	mount.ReadOnly = true
	w.Preferred = nodeID
	w.Deploy("search", volumetest.Labels("=true"), mount, volumetest.VolumeAt("index", "/index"))
	w.Write(w.Nodes[nodeID].VolumeDir("index"), files{"words": "1"})
}

// The writer takes over the copying of a lost share, while the reader goes on with good backups of its volume.
func testCopyOfEarlierCopier(w *world) {
	share := w.SharedDirectory()
	deploySearch(w, share, "n2")
	w.BackUp("")
	w.Preferred = "n1"
	w.Deploy("app", volumetest.Labels("=true"), volumetest.BindAt(share, "/data"))
	w.Empty(share)
	w.BackUp("suspect")
	w.BackUp("suspect")
	w.MustRestore("app", volumerestore.Options{KeepOld: true})
	w.Want(share, volumetest.Photos)
}

// Once it is pinned to n2, the reader may not use the newer copies of n1.
func testCopyForPinnedService(w *world) {
	w.Host.Config.Retention.Last = 2
	share := w.SharedDirectory()
	w.Deploy("app", volumetest.Labels("=true"), volumetest.BindAt(share, "/data"))
	w.BackUp("")
	deploySearch(w, share, "n2")
	w.BackUp("")
	w.Edit("search", func(s *workload.Service) { s.Constraints = []string{"node.hostname==n2"} })
	w.BackUp("", "app")
	w.Empty(share)
	w.MustRestore("search", volumerestore.Options{KeepOld: true})
	w.Want(share, volumetest.Photos)
}

// The only copy that web has made is suspect, so it needs the copy of app even if their methods differ.
func testCopyAfterChangedMethod(w *world) {
	share := w.SharedDirectory()
	w.Deploy("app", volumetest.Labels("=true"), volumetest.BindAt(share, "/data"))
	w.BackUp("")
	w.Preferred = "n2"
	w.Deploy("web", volumetest.Labels("=true"), volumetest.BindAt(share, "/data"))
	w.Empty(share)
	w.BackUp("suspect", "web")
	w.Preferred = "n1"
	w.MustRestore("app", volumerestore.Options{KeepOld: true})
	w.BackUp("", "app")
	w.BackUp("", "app")
	w.Edit("web", func(s *workload.Service) { s.Labels = volumetest.Labels(".pause=1m") })
	w.Empty(share)
	w.BackUp("suspect", "web")
	w.RunPrinted(w.Findings("web"))
	w.Want(share, volumetest.Photos)
}

// The old node makes another good backup between the advice and its restore.
func testCopyNamedAfterMove(w *world) {
	w.Deploy("db", volumetest.Labels("=true"), volumetest.VolumeAt("rows", "/rows"))
	w.Write(w.Nodes["n1"].VolumeDir("rows"), volumetest.Photos)
	w.BackUp("")
	w.Restart("db", "n2")
	advice := w.Findings("db")
	w.BackUp("suspect")
	w.RunPrinted(advice)
	w.Want(w.Nodes["n2"].VolumeDir("rows"), volumetest.Photos)
}

// With --at, a restore prints the command for a suspect backup that is not the newest one.
func testCopySkippedWithAt(w *world) {
	w.Host.Config.Retention.Last = 3
	uploads := w.DeployApp()
	w.Empty(uploads)
	w.Write(uploads, files{"note": "1"})
	w.BackUp("suspect")
	o := volumerestore.Options{KeepOld: true}
	o.At = time.Now()
	w.Write(uploads, files{"note": "2"})
	w.BackUp("suspect")
	step := w.MustRestore("app", o)
	w.BackUp("")
	w.BackUp("")
	w.RunPrinted(step.String())
	w.Want(uploads, files{"note": "1"})
}

// After a new deployment on another node, the tasks alone would make the way back look like a move.
func TestReturnToDataIsNoMove(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	w := newWorld(t, "n1", "n2")
	w.Deploy("db", volumetest.Labels("=true"), volumetest.VolumeAt("rows", "/rows"))
	w.Write(w.Nodes["n1"].VolumeDir("rows"), volumetest.Photos)
	w.BackUp("")
	w.RemoveService("db")
	w.Preferred = "n2"
	w.Deploy("db", volumetest.Labels("=true"), volumetest.VolumeAt("rows", "/rows"))
	if moves := w.MovesInServices(); len(moves) != 1 {
		t.Errorf("away from its data, the service has the advice %q", moves)
	}
	w.Restart("db", "n1")
	if moves := w.MovesInServices(); len(moves) > 0 {
		t.Errorf("back on its data, the service has the advice %q", moves)
	}
}
