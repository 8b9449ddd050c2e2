package volume

import (
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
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
			w.host.Config.Retention.Last = 1
			test(w)
		}
	}
	concurrently(t, tests)
}

// deploySearch adds a service that reads a share, and has a local volume.
func (w *world) deploySearch(share, nodeID string) {
	mount := bindAt(share, "/data")
	mount.ReadOnly = true
	w.preferred = nodeID
	w.deploy("search", labels("=true"), mount, volumeAt("index", "/index"))
	w.write(w.nodes[nodeID].VolumeDir("index"), files{"words": "1"})
}

// The writer takes over the copying of a lost share, while the reader goes on with good backups of its volume.
func testCopyOfEarlierCopier(w *world) {
	share := w.sharedDirectory()
	w.deploySearch(share, "n2")
	w.backUp("")
	w.preferred = "n1"
	w.deploy("app", labels("=true"), bindAt(share, "/data"))
	w.empty(share)
	w.backUp("suspect")
	w.backUp("suspect")
	w.mustRestore("app", RestoreOptions{KeepOld: true})
	w.want(share, photos)
}

// Once it is pinned to n2, the reader may not use the newer copies of n1.
func testCopyForPinnedService(w *world) {
	w.host.Config.Retention.Last = 2
	share := w.sharedDirectory()
	w.deploy("app", labels("=true"), bindAt(share, "/data"))
	w.backUp("")
	w.deploySearch(share, "n2")
	w.backUp("")
	w.edit("search", func(s *workload.Service) { s.Constraints = []string{"node.hostname==n2"} })
	w.backUp("", "app")
	w.empty(share)
	w.mustRestore("search", RestoreOptions{KeepOld: true})
	w.want(share, photos)
}

// The only copy that web has made is suspect, so it needs the copy of app even if their methods differ.
func testCopyAfterChangedMethod(w *world) {
	share := w.sharedDirectory()
	w.deploy("app", labels("=true"), bindAt(share, "/data"))
	w.backUp("")
	w.preferred = "n2"
	w.deploy("web", labels("=true"), bindAt(share, "/data"))
	w.empty(share)
	w.backUp("suspect", "web")
	w.preferred = "n1"
	w.mustRestore("app", RestoreOptions{KeepOld: true})
	w.backUp("", "app")
	w.backUp("", "app")
	w.edit("web", func(s *workload.Service) { s.Labels = labels(".pause=1m") })
	w.empty(share)
	w.backUp("suspect", "web")
	w.runPrinted(w.findings("web"))
	w.want(share, photos)
}

// The old node makes another good backup between the advice and its restore.
func testCopyNamedAfterMove(w *world) {
	w.deploy("db", labels("=true"), volumeAt("rows", "/rows"))
	w.write(w.nodes["n1"].VolumeDir("rows"), photos)
	w.backUp("")
	w.restart("db", "n2")
	advice := w.findings("db")
	w.backUp("suspect")
	w.runPrinted(advice)
	w.want(w.nodes["n2"].VolumeDir("rows"), photos)
}

// With --at, a restore prints the command for a suspect backup that is not the newest one.
func testCopySkippedWithAt(w *world) {
	w.host.Config.Retention.Last = 3
	uploads := w.deployApp()
	w.empty(uploads)
	w.write(uploads, files{"note": "1"})
	w.backUp("suspect")
	o := RestoreOptions{KeepOld: true}
	o.At = time.Now()
	w.write(uploads, files{"note": "2"})
	w.backUp("suspect")
	step := w.mustRestore("app", o)
	w.backUp("")
	w.backUp("")
	w.runPrinted(step.String())
	w.want(uploads, files{"note": "1"})
}

// After a new deployment on another node, the tasks alone would make the way back look like a move.
func TestReturnToDataIsNoMove(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	w := newWorld(t, "n1", "n2")
	w.deploy("db", labels("=true"), volumeAt("rows", "/rows"))
	w.write(w.nodes["n1"].VolumeDir("rows"), photos)
	w.backUp("")
	w.removeService("db")
	w.preferred = "n2"
	w.deploy("db", labels("=true"), volumeAt("rows", "/rows"))
	if moves := w.movesInServices(); len(moves) != 1 {
		t.Errorf("away from its data, the service has the advice %q", moves)
	}
	w.restart("db", "n1")
	if moves := w.movesInServices(); len(moves) > 0 {
		t.Errorf("back on its data, the service has the advice %q", moves)
	}
}
