package restore_test

import (
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// releasedShare has the backups that 123fe1a0 has made of a GlusterFS. Their node w1 is not in the swarm of the test.
const releasedShare = "../../../../testfixtures/volumes/123fe1a0/"

// releasedTakeover has the backups that 340655fe has made of a GlusterFS. After beforeTakeover, the shared files of blog
// were deleted, blog was scaled to 0, and mailer on w1 copied the empty directory twice.
const releasedTakeover = "../../../../testfixtures/volumes/340655fe/"

var beforeTakeover = time.Date(2027, 1, 1, 23, 33, 4, 0, time.UTC)

func TestShareOfRelease(t *testing.T) {
	t.Parallel()
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){"files": testReleasedShareFiles, "failover": testReleasedFailover} {
		tests[name] = func(t *testing.T) { test(newWorldWithStore(t, releasedShare)) }
	}
	for name, fixture := range map[string]string{"in place": releasedShare, "in place after takeover": releasedTakeover} {
		tests[name] = func(t *testing.T) { testReleasedShareInPlace(newWorldWithStore(t, fixture), fixture) }
	}
	tests["files before takeover"] = func(t *testing.T) { testFilesBeforeTakeover(newWorldWithStore(t, releasedTakeover)) }
	tests["last good copy"] = func(t *testing.T) { testLastGoodAfterTakeover(newWorldWithStore(t, releasedTakeover)) }
	volumetest.Concurrently(t, tests)
}

func wantRecorded(w *world, dir, fixture, recorded string) {
	w.Helper()
	want := nodetest.Files(w.T, fixture+"files/"+recorded)
	if len(want) == 0 {
		w.Fatalf("the fixture has no files of %s", recorded)
	}
	w.Want(dir, want)
}

// testReleasedShareInPlace uses the volume, because its directory need not be the recorded one.
func testReleasedShareInPlace(w *world, fixture string) {
	dir := w.SharedDirectory()
	w.Empty(dir)
	mount := volumetest.VolumeAt("wiki", "/data")
	mount.Options = map[string]string{"type": "none", "o": "bind", "device": dir}
	_, err := w.Nodes["n1"].CreateVolume(w.Context(), "wiki", mount.Options)
	require.NoError(w, err)
	w.Deploy("wiki", volumetest.Labels("=true"), mount)
	w.MustRestore("wiki", releasedOptions)
	wantRecorded(w, dir, fixture, "wiki")
}

func testReleasedShareFiles(w *world) {
	for from, recorded := range map[string]string{"w1": "app", "m1": "app-moved"} {
		o := releasedOptionsFor(w)
		o.From = from
		o.Suspect = from == "m1"
		f, err := volumerestore.ReadFiles(w.Context(), w.Host, "app", nil, o)
		require.NoError(w, err)
		dir := w.TempDir()
		_, err = f.Extract(w.Context(), dir, w.Progress)
		require.NoError(w, err)
		wantRecorded(w, dir+"/data", releasedShare, recorded)
	}
}

// testReleasedFailover wants the backup after the failover, although the release has called it suspect.
func testReleasedFailover(w *world) {
	w.Deploy("app", volumetest.Labels("=true"), volumetest.BindAt(releasedLab+"share/app", "/data"))
	step, err := volumerestore.PlanFirstHome(w.Context(), w.Open(), "app", w.RestoreOptions(releasedOptions))
	require.NoError(w, err)
	if step.Backup.Hostname != "m1" || step.Skipped != nil {
		w.Errorf("got the step: %s", step)
	}
}

func testFilesBeforeTakeover(w *world) {
	o := releasedOptionsFor(w)
	o.At = beforeTakeover
	f, err := volumerestore.ReadFiles(w.Context(), w.Host, "blog", nil, o)
	require.NoError(w, err)
	dir := w.TempDir()
	_, err = f.Extract(w.Context(), dir, w.Progress)
	require.NoError(w, err)
	wantRecorded(w, dir+"/data", releasedTakeover, "blog")
	wantRecorded(w, dir+"/own", releasedTakeover, "settings")
}

// The release has called this copy gone, and would have expired it.
func testLastGoodAfterTakeover(w *world) {
	all := w.Backups("blog")
	first := all[len(all)-1]
	part, _ := find.First(first.Parts, func(p volumes.Part) bool { return p.Shared })
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
	w.Deploy("blog", nil, volumetest.BindAt(part.Source, "/data"))
	w.Deploy("mailer", nil, volumetest.BindAt(part.Source, "/data"))
	inv := w.Inventory()
	if b := inv.Service("mailer").SharedBackup(part.Data); b == nil || b.Name() != first.Name() {
		w.Errorf("the mailer would get %v", b)
	}
	if kept := inv.LastGoodCopies(all); len(kept) != 1 || len(kept[first]) != 2 {
		w.Errorf("the retention would keep %v", kept)
	}
}
