package restore_test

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
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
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
	volumetest.Concurrently(t, tests)
}

func testCrashingWorker(w *world) {
	uploads := w.DeployApp()
	state := w.Nodes["n1"].VolumeDir("state")
	w.Deploy("worker", volumetest.Labels("=true"), volumetest.VolumeAt("state", "/state"), volumetest.VolumeAt("uploads", "/up"))
	w.Write(state, files{"control": "good"})
	w.BackUp("")
	w.Write(state, files{"control": "torn"})
	w.Write(uploads, files{"new": "upload"})
	want := filesAt(w, place{"n1", workload.Data{Kind: workload.Volume, Source: "uploads"}})
	w.EndTasks("worker", "failed")

	plan, _ := w.Restore("worker", volumerestore.Options{KeepOld: true, Token: "none"})
	w.WantText(fmt.Sprint(plan[0].Losses), "Service app loses what it has written to volume uploads since the backup. To spare it, restore only --mount /state.")
	w.RunPrinted(w.Findings("worker"))
	w.Want(state, files{"control": "good"})
	w.Want(uploads, want)
}

func testEarlierBackupFailsToo(w *world) {
	w.DeployApp()
	w.EndTasks("app", "failed")
	w.RunPrinted(w.Findings("app"))
	w.EndTasks("app", "failed")
	if text := w.Findings("app"); strings.Contains(text, "volume restore") || !strings.Contains(text, "`swarmdr volume list app`") {
		w.Errorf("got %q, want the list in place of the same restore", text)
	}
}

// sqliteWith returns a database of one page that ends with a text.
func sqliteWith(text string) string {
	return volumetest.Sqlite[:len(volumetest.Sqlite)-len(text)] + text
}

// deployNested returns the directory of a file manager. The wiki inside it has a newer backup, and later writes.
func deployNested(w *world, wikiLabels map[string]string) (srv string) {
	srv = w.Nodes["n1"].Binds + "/srv"
	w.Write(srv, files{"notes": "1", "wiki/rows": sqliteWith("1"), "reports/old": "1"})
	w.Deploy("files", volumetest.Labels("=true"), volumetest.BindAt(srv, "/srv"))
	w.Deploy("wiki", wikiLabels, volumetest.BindAt(srv+"/wiki", "/db"), volumetest.VolumeAt("pictures", "/pictures"))
	w.Deploy("nightly", nil, volumetest.BindAt(srv+"/reports", "/out"))
	w.Scale("nightly", 0)
	w.Write(w.Nodes["n1"].VolumeDir("pictures"), files{"logo": "1"})
	w.BackUp("")
	w.Write(srv, files{"wiki/rows": sqliteWith("2")})
	w.BackUp("", "wiki")
	w.Write(srv, files{"notes": "3", "wiki/rows": sqliteWith("3")})
	w.Write(w.Nodes["n1"].VolumeDir("pictures"), files{"logo": "3"})
	return srv
}

func wantNestedRestore(w *world, srv string) []*volumerestore.Step {
	w.Helper()
	steps, err := w.Restore("files", volumerestore.Options{KeepOld: true})
	require.NoError(w, err)
	got := filesAt(w, place{"n1", workload.Data{Kind: workload.Bind, Source: srv}})
	if len(got) != 3 || got["notes"] != "1" || got["wiki/rows"] != sqliteWith("2") {
		w.Errorf("got %q", got)
	}
	w.Want(w.Nodes["n1"].VolumeDir("pictures"), files{"logo": "3"})
	if held := w.Inventory().Model.Held(); len(held) > 0 {
		w.Errorf("still held: %v", held)
	}
	return steps
}

func testDatabaseInside(w *world) {
	srv := deployNested(w, volumetest.Labels("=true"))
	for range 2 {
		steps := wantNestedRestore(w, srv)
		w.WantText(fmt.Sprint(steps), w.Backups("wiki")[0].DescribeExactTime())
		w.WantText(fmt.Sprint(steps[0].Losses), "Service nightly loses")
	}
	w.BackUp("")
}

func testNestedDump(w *world) {
	wantNestedRestore(w, deployNested(w, volumetest.DumpLabels(".dump.mounts=/db")))
}

func testNestedAndInterrupted(w *world) {
	srv := deployNested(w, volumetest.Labels("=true"))
	_, err := w.Restore("files", volumerestore.Options{KeepOld: true, Token: "none"})
	unconfirmed, _ := errors.AsType[volume.UnconfirmedError](err)
	ctx, cancel := context.WithCancel(w.Context())
	defer cancel()
	w.OnStep = func(string) {
		if text, _ := os.ReadFile(srv + "/notes"); string(text) == "1" {
			cancel()
		}
	}
	o := w.RestoreOptions(volumerestore.Options{KeepOld: true, Token: unconfirmed.Token})
	if _, err := volumerestore.RunIn(ctx, w.Open(), "files", o); err == nil || len(running(w, "wiki")) > 0 {
		w.Fatalf("got %v, want an interruption that leaves the wiki stopped", err)
	}
	w.OnStep = nil
	wantNestedRestore(w, srv)
}

func remountApp(w *world, mounts ...workload.Mount) {
	w.Edit("app", func(s *workload.Service) {
		s.Mounts = mounts
		s.Restarts++
	})
}

func testOldVolumeExists(w *world) {
	const command = "`docker service update --mount-add type=volume,src=uploads,dst=/up app`"
	w.DeployApp()
	remountApp(w, volumetest.VolumeAt("renamed", "/up"))
	for range 2 {
		w.BackUp("suspect")
		w.WantFinding("app", command)
	}
	remountApp(w, volumetest.VolumeAt("uploads", "/up"))
	w.BackUp("")
	w.WantFinding("app", "")
}

func testOldVolumeIsGone(w *world) {
	old := w.DeployApp()
	remountApp(w, volumetest.VolumeAt("renamed", "/up"))
	w.BackUp("suspect")
	require.NoError(w, os.RemoveAll(filepath.Dir(old)))
	w.BackUp("suspect")
	w.RunPrinted(w.Findings("app"))
	w.Want(w.Nodes["n1"].VolumeDir("renamed"), volumetest.Photos)
	w.BackUp("")
	w.WantFinding("app", "")
}

// testMountReturns compares the data again, so a doubt ends only if nothing was lost meanwhile.
func testMountReturns(w *world) {
	both := []workload.Mount{volumetest.VolumeAt("state", "/state"), volumetest.VolumeAt("uploads", "/up")}
	uploads := w.Nodes["n1"].VolumeDir("uploads")
	w.Deploy("app", volumetest.Labels("=true"), both...)
	w.Write(uploads, volumetest.Photos)
	w.BackUp("")
	remountApp(w, both[0])
	w.BackUp("no longer in the backup")
	remountApp(w, both...)
	w.BackUp("")

	remountApp(w, both[0])
	w.BackUp("no longer in the backup")
	w.Empty(uploads)
	remountApp(w, both...)
	w.BackUp("has shrunk")
}
