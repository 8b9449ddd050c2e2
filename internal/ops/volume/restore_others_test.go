package volume

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// TestRestoreAndOthers has the cases in which a restore or its advice concerns more than the mounts in its backup.
func TestRestoreAndOthers(t *testing.T) {
	tier.Need(t, tier.E2E)
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"crashing worker": testCrashingWorker, "earlier backup fails too": testEarlierBackupFailsToo,
		"nested database": testDatabaseInside, "nested dump": testNestedDump, "nested and interrupted": testNestedAndInterrupted,
		"old volume exists": testOldVolumeExists, "old volume is gone": testOldVolumeIsGone, "mount returns": testMountReturns,
	} {
		tests[name] = func(t *testing.T) { test(newWorld(t, "n1")) }
	}
	concurrently(t, tests)
}

func testCrashingWorker(w *world) {
	uploads := w.deployApp()
	state := w.nodes["n1"].VolumeDir("state")
	w.deploy("worker", labels("=true"), volumeAt("state", "/state"), volumeAt("uploads", "/up"))
	w.write(state, files{"control": "good"})
	w.backUp("")
	w.write(state, files{"control": "torn"})
	w.write(uploads, files{"new": "upload"})
	want := w.filesAt(place{"n1", workload.Data{Kind: workload.Volume, Source: "uploads"}})
	w.endTasks("worker", "failed")

	plan, _ := w.restore("worker", RestoreOptions{KeepOld: true, Token: "none"})
	w.wantText(fmt.Sprint(plan[0].Losses), "Service app loses what it has written to volume uploads since the backup. To spare it, restore only --mount /state.")
	w.runPrinted(w.findings("worker"))
	w.want(state, files{"control": "good"})
	w.want(uploads, want)
}

func testEarlierBackupFailsToo(w *world) {
	w.deployApp()
	w.endTasks("app", "failed")
	w.runPrinted(w.findings("app"))
	w.endTasks("app", "failed")
	if text := w.findings("app"); strings.Contains(text, "volume restore") || !strings.Contains(text, "`swarmdr volume list app`") {
		w.Errorf("got %q, want the list in place of the same restore", text)
	}
}

// sqliteWith returns a database of one page that ends with a text.
func sqliteWith(text string) string { return sqlite[:len(sqlite)-len(text)] + text }

// deployNested returns the directory of a file manager. The wiki inside it has a newer backup, and later writes.
func (w *world) deployNested(wikiLabels map[string]string) (srv string) {
	srv = w.nodes["n1"].Binds + "/srv"
	w.write(srv, files{"notes": "1", "wiki/rows": sqliteWith("1"), "reports/old": "1"})
	w.deploy("files", labels("=true"), bindAt(srv, "/srv"))
	w.deploy("wiki", wikiLabels, bindAt(srv+"/wiki", "/db"), volumeAt("pictures", "/pictures"))
	w.deploy("nightly", nil, bindAt(srv+"/reports", "/out"))
	w.scale("nightly", 0)
	w.write(w.nodes["n1"].VolumeDir("pictures"), files{"logo": "1"})
	w.backUp("")
	w.write(srv, files{"wiki/rows": sqliteWith("2")})
	w.backUp("", "wiki")
	w.write(srv, files{"notes": "3", "wiki/rows": sqliteWith("3")})
	w.write(w.nodes["n1"].VolumeDir("pictures"), files{"logo": "3"})
	return srv
}

func (w *world) wantNestedRestore(srv string) []*Step {
	w.Helper()
	steps, err := w.restore("files", RestoreOptions{KeepOld: true})
	require.NoError(w, err)
	got := w.filesAt(place{"n1", workload.Data{Kind: workload.Bind, Source: srv}})
	if len(got) != 3 || got["notes"] != "1" || got["wiki/rows"] != sqliteWith("2") {
		w.Errorf("got %q", got)
	}
	w.want(w.nodes["n1"].VolumeDir("pictures"), files{"logo": "3"})
	if held := w.inventory().Model.Held(); len(held) > 0 {
		w.Errorf("still held: %v", held)
	}
	return steps
}

func testDatabaseInside(w *world) {
	srv := w.deployNested(labels("=true"))
	for range 2 {
		steps := w.wantNestedRestore(srv)
		w.wantText(fmt.Sprint(steps), w.backups("wiki")[0].DescribeExactTime())
		w.wantText(fmt.Sprint(steps[0].Losses), "Service nightly loses")
	}
	w.backUp("")
}

func testNestedDump(w *world) {
	w.wantNestedRestore(w.deployNested(dumpLabels(".dump.mounts=/db")))
}

func testNestedAndInterrupted(w *world) {
	srv := w.deployNested(labels("=true"))
	_, err := w.restore("files", RestoreOptions{KeepOld: true, Token: "none"})
	unconfirmed, _ := errors.AsType[UnconfirmedError](err)
	ctx, cancel := context.WithCancel(w.Context())
	defer cancel()
	w.onStep = func(string) {
		if text, _ := os.ReadFile(srv + "/notes"); string(text) == "1" {
			cancel()
		}
	}
	o := w.restoreOptions(RestoreOptions{KeepOld: true, Token: unconfirmed.Token})
	if _, err := w.open().newManualRestore(ctx, o).restore(ctx, "files"); err == nil || len(w.running("wiki")) > 0 {
		w.Fatalf("got %v, want an interruption that leaves the wiki stopped", err)
	}
	w.onStep = nil
	w.wantNestedRestore(srv)
}

func (w *world) remountApp(mounts ...workload.Mount) {
	w.edit("app", func(s *workload.Service) {
		s.Mounts = mounts
		s.Restarts++
	})
}

func testOldVolumeExists(w *world) {
	const command = "`docker service update --mount-add type=volume,src=uploads,dst=/up app`"
	w.deployApp()
	w.remountApp(volumeAt("renamed", "/up"))
	for range 2 {
		w.backUp("suspect")
		w.wantFinding("app", command)
	}
	w.remountApp(volumeAt("uploads", "/up"))
	w.backUp("")
	w.wantFinding("app", "")
}

func testOldVolumeIsGone(w *world) {
	old := w.deployApp()
	w.remountApp(volumeAt("renamed", "/up"))
	w.backUp("suspect")
	require.NoError(w, os.RemoveAll(filepath.Dir(old)))
	w.backUp("suspect")
	w.runPrinted(w.findings("app"))
	w.want(w.nodes["n1"].VolumeDir("renamed"), photos)
	w.backUp("")
	w.wantFinding("app", "")
}

// testMountReturns compares the data again, so a doubt ends only if nothing was lost meanwhile.
func testMountReturns(w *world) {
	both := []workload.Mount{volumeAt("state", "/state"), volumeAt("uploads", "/up")}
	uploads := w.nodes["n1"].VolumeDir("uploads")
	w.deploy("app", labels("=true"), both...)
	w.write(uploads, photos)
	w.backUp("")
	w.remountApp(both[0])
	w.backUp("no longer in the backup")
	w.remountApp(both...)
	w.backUp("")

	w.remountApp(both[0])
	w.backUp("no longer in the backup")
	w.empty(uploads)
	w.remountApp(both...)
	w.backUp("has shrunk")
}
