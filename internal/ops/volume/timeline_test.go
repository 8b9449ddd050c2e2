package volume_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func TestTimelines(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"copy": testCopyOfSwarm, "same repository": testCopyWithSameRepository, "recovery": testRecoveryContinues, "removal": testCopyRemoves,
		"manual copy": testManualCopy, "manual copy before any backup": testEarlyManualCopy, "removed policy": testRunsAfterRemovedPolicy,
		"manual copy that backs up first": testManualCopyFirst, "moved node": testMovedNode, "VM rollback": testVMRollback,
		"untrusted copy": testUntrustedCopy, "unreadable record": testUnreadableRecord, "unreadable store": testUnreadableStore,
	} {
		tests[name] = func(t *testing.T) {
			w := newWorld(t, "n1")
			w.Host.Config.Retention = config.Retention{Last: 1}
			test(w)
		}
	}
	volumetest.Concurrently(t, tests)
}

const afterRivalPeriod = delta.RivalPeriod + time.Hour

func testCopyOfSwarm(w *world) {
	w.DeployApp()
	w.BackUpAs("monday")
	c := w.CopySwarm()
	c.Want(c.Uploads(), files{"photo": volumetest.Photos["photo"], "name": "monday"})
	c.BackUpAs("copy")
	c.BackUpAs("copy")
	w.WantRecords(2)
	if got, want := w.Report().Data.Services[0].At, w.Backups("app")[0].Started; !got.Equal(want) {
		w.Errorf("status shows the backup of %v, want %v", got, want)
	}
	w.WantRestored("monday", volumerestore.Options{})

	w.BackUpAs("tuesday")
	c.WantRestored("copy", volumerestore.Options{})
	c.WantRestored("tuesday", volumerestore.Options{Timeline: snapshot.InitialTimeline})
	second := w.CopySwarm()
	second.Want(second.Uploads(), files{"photo": volumetest.Photos["photo"], "name": "tuesday"})

	// A backup since the fork shows that the swarm lives, however long ago it was.
	w.Host.Config.Retention = config.Retention{Last: 2}
	w.BackUpAs("wednesday")
	second.Elapsed = afterRivalPeriod
	second.BackUpAs("second")
	w.WantRecords(4)
	w.WantError(w.Drill(), "")

	_, err := volumerestore.ReadFiles(w.Context(), w.Host, "app", nil, w.RestoreOptions(volumerestore.Options{Cluster: w.Cluster}))
	if !errors.Is(err, delta.ErrSeveralTimelines) {
		w.Errorf("without a swarm, got the error %v", err)
	}
}

// cloneVMs copies a swarm without a recovery, so that both have one timeline.
func cloneVMs(w *world) *world {
	c := w.Clone()
	c.Restart("app", "n1")
	c.Write(c.Uploads(), volumetest.Photos)
	c.Edit("app", func(s *workload.Service) { s.Labels = volumetest.Labels(".compare=false") }) // its volume has another time of creation
	return c
}

func testManualCopy(w *world) {
	w.Host.Config.Retention = config.Retention{Last: 3}
	w.DeployApp()
	c := cloneVMs(w)
	w.BackUpAs("monday")
	c.Host.Config.Retention = config.Retention{Last: 1}
	c.BackUpAs("copy 1")
	c.BackUpAs("copy 2")
	w.WantRecords(3) // the common backup, and the newest of each
	w.WantRestored("monday", volumerestore.Options{})
	if got, want := w.Report().Data.Services[0].At, w.Backups("app")[1].Started; !got.Equal(want) {
		w.Errorf("status shows the backup of %v, want %v", got, want)
	}
	w.WantRestored("copy 2", volumerestore.Options{Timeline: snapshot.InitialTimeline})

	w.BackUpAs("tuesday")
	c.WantRestored("copy 2", volumerestore.Options{})
	c.BackUpAs("copy 3")
	recovered := w.CopySwarm()
	recovered.Want(recovered.Uploads(), files{"photo": volumetest.Photos["photo"], "name": "tuesday"})

	confirmRemoval(w, volume.RemoveOptions{Gone: []string{snapshot.InitialTimeline}}, 1)
	w.WantRecords(3)
	w.WantRestored("tuesday", volumerestore.Options{Timeline: snapshot.InitialTimeline})
}

func testVMRollback(w *world) {
	w.DeployApp()
	w.BackUpAs("monday")
	saved := w.State.Policy.Runs
	w.BackUpAs("tuesday")
	w.State.Policy.Runs = saved
	w.BackUpAs("stale")
	w.BackUpAs("stale")
	w.WantRestored("stale", volumerestore.Options{})
	w.WantRestored("tuesday", volumerestore.Options{Timeline: snapshot.InitialTimeline})
	w.BackUpAs("wednesday")
	w.WantRestored("wednesday", volumerestore.Options{})
}

func testManualCopyFirst(w *world) {
	w.DeployApp()
	w.BackUpAs("monday")
	c := cloneVMs(w)
	c.BackUpAs("copy 1")
	c.BackUpAs("copy 2")
	w.WantRecords(2) // the common backup, and the newest of the copy
	w.WantRestored("monday", volumerestore.Options{})
}

// A swarm that has really moved looks like a copy whose original stays silent.
func testMovedNode(w *world) {
	w.DeployApp()
	w.BackUpAs("monday")
	moved := cloneVMs(w)
	moved.BackUpAs("tuesday")
	w.WantRecords(2)
	moved.Elapsed = afterRivalPeriod
	moved.BackUpAs("next week")
	w.WantRecords(1)
	moved.WantRestored("next week", volumerestore.Options{})
}

func testEarlyManualCopy(w *world) {
	w.DeployApp()
	w.State.Policy.Runs = workload.Runs{}
	c := cloneVMs(w)
	w.BackUpAs("monday")
	c.BackUpAs("copy")
	w.BackUpAs("tuesday")
	c.WantRestored("copy", volumerestore.Options{})
	c.BackUpAs("copy")
	w.WantRestored("tuesday", volumerestore.Options{})
}

func testRunsAfterRemovedPolicy(w *world) {
	w.DeployApp()
	w.BackUpAs("monday")
	w.State.Policy = workload.Policy{}
	w.WantRestored("monday", volumerestore.Options{})
	w.BackUpAs("tuesday")
	w.WantRecords(1)
}

func testCopyWithSameRepository(w *world) {
	w.DeployApp()
	w.BackUpAs("monday")
	c := w.CopySwarm()
	key, err := os.ReadFile(filepath.Join(w.Nodes["n1"].Host.Config.StateDir, "volume.key"))
	require.NoError(w, err)
	require.WriteFile(w.T, filepath.Join(c.Nodes["n1"].Host.Config.StateDir, "volume.key"), string(key))
	c.BackUpAs("copy")
	c.BackUpAs("copy")
	w.WantRestored("monday", volumerestore.Options{})
	w.BackUpAs("tuesday")
	w.WantRecords(2)
	c.WantRestored("copy", volumerestore.Options{})
}

// The first recovery makes no backup, so only the swarm knows of its timeline.
func testRecoveryContinues(w *world) {
	w.Host.Config.Retention = config.Retention{Last: 2}
	w.DeployApp()
	w.BackUpAs("monday")
	same := map[string]string{"n1": "n1"}
	for range 2 {
		w.MustRecover(w.LoseAll(same))
		w.ReleaseRestored()
	}
	w.Empty(w.Uploads())
	w.BackUp("has shrunk")
	w.WantRestored("monday", volumerestore.Options{})
	w.Host.Config.Retention = config.Retention{Last: 1}
	w.BackUpAs("tuesday")
	w.WantRecords(3)
	if w.CountSteps("keeping 2 backups beyond the retention") != 1 {
		w.Errorf("the steps are %q", w.Steps)
	}

	w.Elapsed = afterRivalPeriod
	_, err := volumebackup.RunIn(w.Context(), w.Open(), volumebackup.Options{Progress: w.Progress}) // inherited backups do not count as a shrink
	require.NoError(w, err)
	w.WantRecords(1)
	if repositories, _ := filepath.Glob(filepath.Join(w.Store, "volume-data/*/*/*/config")); len(repositories) != 1 {
		w.Errorf("these repositories are left: %q", repositories)
	}
	w.WantExtracted("app", files{"up/photo": volumetest.Photos["photo"], "up/name": "tuesday"})
}

func testCopyRemoves(w *world) {
	w.DeployApp()
	c := w.CopySwarm()
	c.BackUpAs("copy")
	c.RemoveService("app")
	confirmRemoval(c, volume.RemoveOptions{}, 1)
	w.WantRecords(1)
	if c.CountSteps("add --timeline initial") == 0 {
		w.Errorf("the steps are %q", c.Steps)
	}

	second := w.CopySwarm()
	second.BackUpAs("second")
	confirmRemoval(w, volume.RemoveOptions{Gone: []string{second.State.Lineage.Own().ID}}, 1)
	w.WantRecords(1)
	confirmRemoval(c, volume.RemoveOptions{Gone: []string{snapshot.InitialTimeline}}, 1)
	w.WantRecords(0)
}

func testUntrustedCopy(w *world) {
	w.DeployApp()
	c := w.CopySwarm()
	c.Host.Config.StateDir = w.TempDir() // for another signing key
	w.Host.Config.TrustedSigners = []string{w.Backups("app")[0].Signer}
	c.BackUpAs("copy")
	w.BackUpAs("tuesday")
	w.WantRecords(2)
	confirmRemoval(w, volume.RemoveOptions{Gone: []string{c.State.Lineage.Own().ID}}, 1)
	w.WantRecords(1)
	w.WantRestored("tuesday", volumerestore.Options{})
}

func testUnreadableRecord(w *world) {
	w.DeployApp()
	good := w.WantRecords(1)[0]
	text, err := os.ReadFile(good)
	require.NoError(w, err)
	other := strings.Replace(good, "/app/", "/other/", 1)
	require.WriteFile(w.T, other, strings.Replace(string(text), "backup 1", "backup 9", 1))
	w.BackUp("no backup of a volume is removed while a record cannot be read")
	_, err = w.Open().RemoveSelected(w.Context(), volume.RemoveOptions{Services: []string{"app"}, Progress: w.Progress})
	if !errors.Is(err, volumes.ErrUnreadable) {
		w.Errorf("the removal has the error %v", err)
	}
	w.WantRecords(3)
	if slices.ContainsFunc(w.Backups("app"), func(b *volumes.Backup) bool { return b.Damaged }) {
		w.Error("a restic snapshot was removed")
	}
	confirmRemoval(w, volume.RemoveOptions{Unreadable: true}, 1)
	w.BackUp("")
	w.WantRecords(1)
}

func testUnreadableStore(w *world) {
	second := w.TempDir()
	useStores(w, w.Store, second)
	w.DeployApp()
	require.NoError(w, os.RemoveAll(second))
	require.NoError(w, os.Symlink(second, second)) // a loop, which even root cannot list
	_, err := w.Open().RemoveSelected(w.Context(), volume.RemoveOptions{Services: []string{"app"}, Progress: w.Progress})
	w.WantError(err, "no backup of a volume is removed while a store cannot be read")
	w.WantRecords(1)
}
