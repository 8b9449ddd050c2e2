package volume

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

const longHistory = 260

// newLargeWorld has one service with longHistory backups, and a retention that has just kept all of them.
func newLargeWorld(t *testing.T) *world {
	w := newWorld(t, "n1")
	w.setPolicy(workload.AllData, PolicyChange{})
	w.addService("web")
	w.backUpPlainly()
	w.repeatBackups(longHistory - 2)
	w.host.Config.Retention = config.Retention{Last: longHistory}
	w.backUpPlainly()
	return w
}

func (w *world) addService(name string) {
	w.deploy(name, nil, volumeAt(name, "/data"))
	w.write(w.nodes["n1"].VolumeDir(name), files{"file": name})
}

func TestLargeStoreExpiresOnceADay(t *testing.T) {
	t.Parallel()
	w := newLargeWorld(t)
	want := func(when string, extra int) {
		t.Helper()
		if got := len(w.backups("web")); got != longHistory+extra {
			t.Fatalf("%s, there are %d backups, want %d", when, got, longHistory+extra)
		}
	}
	w.backUpPlainly()
	want("on the same day", 1)
	w.makeDue()
	w.backUpPlainly("web")
	want("on the next day", 0)
	w.backUpPlainly()
	want("after a run that covered only one service", 0)

	w.addService("new")
	w.backUpPlainly()
	want("with a short series, which could soon lose more than half", 0)
	w.removeService("new")

	w.host.Config.Retention.Last = 10
	w.addService("newer")
	w.wantError(w.tryBackUpPlainly(), "more than half")
	w.removeService("newer")
	w.wantError(w.tryBackUpPlainly(), "more than half") // the alarm must last
	w.host.Config.Retention.Last = longHistory
	w.backUpPlainly()
	w.backUp("")
	want("with --allow-shrink", 0)
}

// TestRunConfirmsSavedListing changes the store after the agent has listed it.
func TestRunConfirmsSavedListing(t *testing.T) {
	t.Parallel()
	w := newLargeWorld(t)
	w.checkAsAgent()
	all := w.backups("web")
	newest := all[0]
	record := filepath.Join(w.store, "volume-index", w.cluster, newest.Name()+".txt")
	repository := filepath.Join(w.store, newest.Repository)
	readIndex := func() *backupRun {
		r := &backupRun{swarm: w.open()}
		require.NoError(t, r.readNewest(t.Context()))
		return r
	}
	without := func(name string, check func(r *backupRun)) {
		aside := filepath.Join(t.TempDir(), "aside")
		require.NoError(t, os.Rename(name, aside))
		check(readIndex())
		require.NoError(t, os.Rename(aside, name))
	}
	wantDamage := func(r *backupRun) {
		if !r.newest[0].Damaged {
			t.Errorf("the run takes %s as intact", r.newest[0].Name())
		}
	}

	without(filepath.Join(w.store, "volume-index", w.cluster, all[1].Name()+".txt"), func(r *backupRun) {
		if got := len(r.index.Starts("web", "n1")); got != longHistory {
			t.Errorf("the run has listed the store again, and found %d backups", got)
		}
	})
	without(record, func(r *backupRun) {
		if r.newest[0].Name() != all[1].Name() {
			t.Errorf("after the loss of the newest record, the run continues %s", r.newest[0].Name())
		}
	})
	without(repository+"/snapshots/"+newest.SnapshotIDs()[0], wantDamage)
	without(repository+"/config", wantDamage)

	later := *newest // a run that was killed has not noted its end
	later.Started = newest.Finished
	key, err := w.host.Signer()
	require.NoError(t, err)
	require.NoError(t, volumes.Put(t.Context(), later.Store, &later, key))
	if r := readIndex(); r.newest[0].Name() != later.Name() {
		t.Errorf("the run continues %s, not %s", r.newest[0].Name(), later.Name())
	}

	require.NoError(t, os.Remove(filepath.Join(w.store, "volume-index", w.cluster, later.Name()+".txt")))
	require.WriteFile(t, record, "changed")
	if r := readIndex(); slices.ContainsFunc(r.newest, func(b *volumes.Backup) bool { return b.Name() == newest.Name() }) {
		t.Errorf("the run relies on the changed record %s", newest.Name())
	}
}
