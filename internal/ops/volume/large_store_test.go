package volume

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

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

// TestRunSavesItsListing has no agent. After each run, the saved listing must equal a new one.
func TestRunSavesItsListing(t *testing.T) {
	t.Parallel()
	w := newLargeWorld(t)
	wantSaved := func(when string) {
		t.Helper()
		r := &backupRun{swarm: w.open()}
		if err := r.readConfirmed(t.Context()); err != nil {
			t.Fatalf("%s: %v", when, err)
		}
		saved, err := r.index.All(t.Context(), "")
		require.NoError(t, err)
		isSame := func(a, b *volumes.Backup) bool { return a.Name() == b.Name() && a.Damaged == b.Damaged }
		if stored := w.backups(""); !slices.EqualFunc(saved, stored, isSame) {
			t.Fatalf("%s, the %d saved backups differ from the %d stored ones", when, len(saved), len(stored))
		}
	}
	wantOutdated := func(when string) {
		t.Helper()
		if err := (&backupRun{swarm: w.open()}).readConfirmed(t.Context()); !errors.Is(err, volumes.ErrOutdated) {
			t.Fatalf("%s: got %v, want an outdated listing", when, err)
		}
	}
	wantSaved("after a run that has listed the store")
	w.backUpPlainly()
	wantSaved("after a run that has reused the listing")
	w.addService("new")
	w.backUpPlainly("new")
	wantSaved("after the first backup of a service")
	w.buildImage("n1", "app:1", "app")
	w.deployImage("first", "app:1", "n1")
	w.backUpPlainly("first")
	wantSaved("after the backup of an image")
	w.deployImage("second", "app:1", "n1")
	w.backUpPlainly("second")
	wantSaved("after a record for an image that was stored already")
	w.makeDue()
	w.backUpPlainly()
	wantSaved("after the retention")

	log := &w.state.Policy.Runs.Log
	*log = log.With(log.Timeline, "other", time.Now())
	wantOutdated("after another manager has begun a run")
	w.backUpPlainly()
	wantSaved("after the next run")

	endOtherRun := func(string) {
		_, err := w.EditPolicy(t.Context(), func(p *workload.Policy) error { p.Runs.Ended = time.Now(); return nil })
		require.NoError(t, err)
	}
	_, err := w.open().backUp(t.Context(), BackupOptions{Progress: endOtherRun})
	require.NoError(t, err)
	wantOutdated("after another run has ended meanwhile")
}

// TestEmptiedVolumeIsSuspectInLargeStore compares with a backup that only the saved listing has got from a run.
func TestEmptiedVolumeIsSuspectInLargeStore(t *testing.T) {
	t.Parallel()
	w := newLargeWorld(t)
	dir := w.addUploads()
	w.backUpPlainly()
	w.empty(dir)
	w.wantError(w.tryBackUpPlainly(), "suspect")
}

// TestRecoveryOutdatesSavedListing recovers the very state for which this host has saved its listing.
func TestRecoveryOutdatesSavedListing(t *testing.T) {
	t.Parallel()
	w := newLargeWorld(t)
	runsInSnapshot := w.state.Policy.Runs
	ownStateDir := w.host.Config.StateDir

	w.host.Config.StateDir = t.TempDir() // another manager makes the last run before the loss
	dir := w.addUploads()
	w.backUpPlainly("uploads")

	w.host.Config.StateDir = ownStateDir
	w.state.Policy.Runs = runsInSnapshot
	w.beginTimeline()
	w.empty(dir)
	w.wantError(w.tryBackUpPlainly(), "suspect")
}

// TestRemovalOutdatesSavedListing removes the backups on another manager.
func TestRemovalOutdatesSavedListing(t *testing.T) {
	t.Parallel()
	w := newLargeWorld(t)
	w.addService("shop")
	w.backUpPlainly("shop")
	w.checkAsAgent()

	agentsStateDir := w.host.Config.StateDir
	w.host.Config.StateDir = t.TempDir()
	o := RemoveOptions{Services: []string{"shop"}, Progress: w.progress}
	_, err := w.open().removeSelected(t.Context(), o)
	unconfirmed, ok := errors.AsType[UnconfirmedError](err)
	if !ok {
		t.Fatalf("got %v, want a token", err)
	}
	o.Token = unconfirmed.Token
	_, err = w.open().removeSelected(t.Context(), o)
	require.NoError(t, err)

	w.host.Config.StateDir = agentsStateDir
	for _, b := range w.watch().Services {
		if hasBackup := !b.At.IsZero(); hasBackup != (b.Service == "web") {
			t.Errorf("the agent finds a backup of %s: %v", b.Service, hasBackup)
		}
	}
}

// TestSpotCheckShowsDamage changes a store that is so large that the agent keeps its listing for two hours.
func TestSpotCheckShowsDamage(t *testing.T) {
	t.Parallel()
	w := newLargeWorld(t)
	repository := filepath.Join(w.store, w.backups("web")[0].Repository)
	for i := range 10_000 {
		require.WriteFile(t, fmt.Sprint(repository, "/snapshots/", i, "-filler"), "x")
	}
	for name, c := range map[string]struct{ damage, repair string }{
		"a marker of a killed run": {"echo x >config.damaged", "rm config.damaged"},
		"a lost config":            {"mv config ../aside", "mv ../aside config"},
		"lost snapshots":           {"mv snapshots ../aside", "mv ../aside snapshots"},
	} {
		run := func(script string) {
			require.NoError(t, exec.Command("env", "-C", repository, "sh", "-c", script).Run())
		}
		w.state.Policy.Runs.Ended = time.Now()
		w.checkAsAgent()
		run(c.damage)
		w.checkAsAgent() // it has its saved listing
		w.ageListings(time.Hour)
		if b := w.watch().Services[0]; !b.NewestDamaged {
			t.Errorf("an hour after %s, the agent finds %+v", name, b)
		}
		run(c.repair)
	}
}

// addUploads adds a service with enough data for a loss to be suspect, and returns the directory of its volume.
func (w *world) addUploads() string {
	w.addService("uploads")
	for i := range 100 {
		w.write(w.uploads(), files{fmt.Sprint(i, ".jpg"): strings.Repeat("x", 20_000)})
	}
	return w.uploads()
}
