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
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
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
			w.host.Config.Retention = config.Retention{Last: 1}
			test(w)
		}
	}
	concurrently(t, tests)
}

const afterRivalPeriod = delta.RivalPeriod + time.Hour

func (w *world) uploads() string { return w.nodes["n1"].VolumeDir("uploads") }

// backUpAs backs up the photos, with a file that identifies this backup.
func (w *world) backUpAs(name string) {
	w.Helper()
	w.write(w.uploads(), files{"name": name})
	w.backUp("")
}

func (w *world) wantRestored(name string, o RestoreOptions) {
	w.Helper()
	o.KeepOld = true
	w.mustRestore("app", o)
	w.want(w.uploads(), files{"photo": photos["photo"], "name": name})
}

// wantRecords counts the records of all timelines.
func (w *world) wantRecords(want int) []string {
	w.Helper()
	names, err := filepath.Glob(filepath.Join(w.store, "volume-index/*/*/*/*.txt"))
	require.NoError(w, err)
	if len(names) != want {
		w.Fatalf("the store has %d records, want %d", len(names), want)
	}
	return names
}

func testCopyOfSwarm(w *world) {
	w.deployApp()
	w.backUpAs("monday")
	c := w.copySwarm()
	c.want(c.uploads(), files{"photo": photos["photo"], "name": "monday"})
	c.backUpAs("copy")
	c.backUpAs("copy")
	w.wantRecords(2)
	if got, want := w.report().Data.Services[0].At, w.backups("app")[0].Started; !got.Equal(want) {
		w.Errorf("status shows the backup of %v, want %v", got, want)
	}
	w.wantRestored("monday", RestoreOptions{})

	w.backUpAs("tuesday")
	c.wantRestored("copy", RestoreOptions{})
	c.wantRestored("tuesday", RestoreOptions{Timeline: snapshot.InitialTimeline})
	second := w.copySwarm()
	second.want(second.uploads(), files{"photo": photos["photo"], "name": "tuesday"})

	// A backup since the fork shows that the swarm lives, however long ago it was.
	w.host.Config.Retention = config.Retention{Last: 2}
	w.backUpAs("wednesday")
	second.elapsed = afterRivalPeriod
	second.backUpAs("second")
	w.wantRecords(4)
	w.wantError(w.drill(), "")

	_, err := ReadFiles(w.Context(), w.host, "app", nil, w.restoreOptions(RestoreOptions{Cluster: w.cluster}))
	if !errors.Is(err, delta.ErrSeveralTimelines) {
		w.Errorf("without a swarm, got the error %v", err)
	}
}

// cloneVMs copies a swarm without a recovery, so that both have one timeline.
func (w *world) cloneVMs() *world {
	c := w.clone()
	c.restart("app", "n1")
	c.write(c.uploads(), photos)
	c.edit("app", func(s *workload.Service) { s.Labels = labels(".compare=false") }) // its volume has another time of creation
	return c
}

func testManualCopy(w *world) {
	w.host.Config.Retention = config.Retention{Last: 3}
	w.deployApp()
	c := w.cloneVMs()
	w.backUpAs("monday")
	c.host.Config.Retention = config.Retention{Last: 1}
	c.backUpAs("copy 1")
	c.backUpAs("copy 2")
	w.wantRecords(3) // the common backup, and the newest of each
	w.wantRestored("monday", RestoreOptions{})
	if got, want := w.report().Data.Services[0].At, w.backups("app")[1].Started; !got.Equal(want) {
		w.Errorf("status shows the backup of %v, want %v", got, want)
	}
	w.wantRestored("copy 2", RestoreOptions{Timeline: snapshot.InitialTimeline})

	w.backUpAs("tuesday")
	c.wantRestored("copy 2", RestoreOptions{})
	c.backUpAs("copy 3")
	recovered := w.copySwarm()
	recovered.want(recovered.uploads(), files{"photo": photos["photo"], "name": "tuesday"})

	w.confirmRemoval(RemoveOptions{Gone: []string{snapshot.InitialTimeline}}, 1)
	w.wantRecords(3)
	w.wantRestored("tuesday", RestoreOptions{Timeline: snapshot.InitialTimeline})
}

func testVMRollback(w *world) {
	w.deployApp()
	w.backUpAs("monday")
	saved := w.state.Policy.Runs
	w.backUpAs("tuesday")
	w.state.Policy.Runs = saved
	w.backUpAs("stale")
	w.backUpAs("stale")
	w.wantRestored("stale", RestoreOptions{})
	w.wantRestored("tuesday", RestoreOptions{Timeline: snapshot.InitialTimeline})
	w.backUpAs("wednesday")
	w.wantRestored("wednesday", RestoreOptions{})
}

func testManualCopyFirst(w *world) {
	w.deployApp()
	w.backUpAs("monday")
	c := w.cloneVMs()
	c.backUpAs("copy 1")
	c.backUpAs("copy 2")
	w.wantRecords(2) // the common backup, and the newest of the copy
	w.wantRestored("monday", RestoreOptions{})
}

// A swarm that has really moved looks like a copy whose original stays silent.
func testMovedNode(w *world) {
	w.deployApp()
	w.backUpAs("monday")
	moved := w.cloneVMs()
	moved.backUpAs("tuesday")
	w.wantRecords(2)
	moved.elapsed = afterRivalPeriod
	moved.backUpAs("next week")
	w.wantRecords(1)
	moved.wantRestored("next week", RestoreOptions{})
}

func testEarlyManualCopy(w *world) {
	w.deployApp()
	w.state.Policy.Runs = workload.Runs{}
	c := w.cloneVMs()
	w.backUpAs("monday")
	c.backUpAs("copy")
	w.backUpAs("tuesday")
	c.wantRestored("copy", RestoreOptions{})
	c.backUpAs("copy")
	w.wantRestored("tuesday", RestoreOptions{})
}

func testRunsAfterRemovedPolicy(w *world) {
	w.deployApp()
	w.backUpAs("monday")
	w.state.Policy = workload.Policy{}
	w.wantRestored("monday", RestoreOptions{})
	w.backUpAs("tuesday")
	w.wantRecords(1)
}

func testCopyWithSameRepository(w *world) {
	w.deployApp()
	w.backUpAs("monday")
	c := w.copySwarm()
	key, err := os.ReadFile(filepath.Join(w.nodes["n1"].Host.Config.StateDir, "volume.key"))
	require.NoError(w, err)
	require.WriteFile(w.T, filepath.Join(c.nodes["n1"].Host.Config.StateDir, "volume.key"), string(key))
	c.backUpAs("copy")
	c.backUpAs("copy")
	w.wantRestored("monday", RestoreOptions{})
	w.backUpAs("tuesday")
	w.wantRecords(2)
	c.wantRestored("copy", RestoreOptions{})
}

// The first recovery makes no backup, so only the swarm knows of its timeline.
func testRecoveryContinues(w *world) {
	w.host.Config.Retention = config.Retention{Last: 2}
	w.deployApp()
	w.backUpAs("monday")
	same := map[string]string{"n1": "n1"}
	for range 2 {
		w.mustRecover(w.loseAll(same))
		w.releaseRestored()
	}
	w.empty(w.uploads())
	w.backUp("has shrunk")
	w.wantRestored("monday", RestoreOptions{})
	w.host.Config.Retention = config.Retention{Last: 1}
	w.backUpAs("tuesday")
	w.wantRecords(3)
	if w.countSteps("keeping 2 backups beyond the retention") != 1 {
		w.Errorf("the steps are %q", w.steps)
	}

	w.elapsed = afterRivalPeriod
	_, err := w.open().backUp(w.Context(), BackupOptions{Progress: w.progress}) // inherited backups do not count as a shrink
	require.NoError(w, err)
	w.wantRecords(1)
	if repositories, _ := filepath.Glob(filepath.Join(w.store, "volume-data/*/*/*/config")); len(repositories) != 1 {
		w.Errorf("these repositories are left: %q", repositories)
	}
	w.wantExtracted("app", files{"up/photo": photos["photo"], "up/name": "tuesday"})
}

func testCopyRemoves(w *world) {
	w.deployApp()
	c := w.copySwarm()
	c.backUpAs("copy")
	c.removeService("app")
	c.confirmRemoval(RemoveOptions{}, 1)
	w.wantRecords(1)
	if c.countSteps("add --timeline initial") == 0 {
		w.Errorf("the steps are %q", c.steps)
	}

	second := w.copySwarm()
	second.backUpAs("second")
	w.confirmRemoval(RemoveOptions{Gone: []string{second.state.Lineage.Own().ID}}, 1)
	w.wantRecords(1)
	c.confirmRemoval(RemoveOptions{Gone: []string{snapshot.InitialTimeline}}, 1)
	w.wantRecords(0)
}

func testUntrustedCopy(w *world) {
	w.deployApp()
	c := w.copySwarm()
	c.host.Config.StateDir = w.TempDir() // for another signing key
	w.host.Config.TrustedSigners = []string{w.backups("app")[0].Signer}
	c.backUpAs("copy")
	w.backUpAs("tuesday")
	w.wantRecords(2)
	w.confirmRemoval(RemoveOptions{Gone: []string{c.state.Lineage.Own().ID}}, 1)
	w.wantRecords(1)
	w.wantRestored("tuesday", RestoreOptions{})
}

func testUnreadableRecord(w *world) {
	w.deployApp()
	good := w.wantRecords(1)[0]
	text, err := os.ReadFile(good)
	require.NoError(w, err)
	other := strings.Replace(good, "/app/", "/other/", 1)
	require.WriteFile(w.T, other, strings.Replace(string(text), "backup 1", "backup 9", 1))
	w.backUp("no backup of a volume is removed while a record cannot be read")
	_, err = w.open().removeSelected(w.Context(), RemoveOptions{Services: []string{"app"}, Progress: w.progress})
	if !errors.Is(err, volumes.ErrUnreadable) {
		w.Errorf("the removal has the error %v", err)
	}
	w.wantRecords(3)
	if slices.ContainsFunc(w.backups("app"), func(b *volumes.Backup) bool { return b.Damaged }) {
		w.Error("a restic snapshot was removed")
	}
	w.confirmRemoval(RemoveOptions{Unreadable: true}, 1)
	w.backUp("")
	w.wantRecords(1)
}

func testUnreadableStore(w *world) {
	second := w.TempDir()
	w.useStores(w.store, second)
	w.deployApp()
	require.NoError(w, os.RemoveAll(second))
	require.NoError(w, os.Symlink(second, second)) // a loop, which even root cannot list
	_, err := w.open().removeSelected(w.Context(), RemoveOptions{Services: []string{"app"}, Progress: w.progress})
	w.wantError(err, "no backup of a volume is removed while a store cannot be read")
	w.wantRecords(1)
}
