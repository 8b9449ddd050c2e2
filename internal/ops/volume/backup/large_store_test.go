package backup_test

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

const longHistory = 260

// newLargeWorld has one service with longHistory backups, and a retention that has just kept all of them.
func newLargeWorld(t *testing.T) *world {
	w := newWorld(t, "n1")
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
	w.AddService("web")
	w.BackUpPlainly()
	repeatBackups(w, longHistory-2)
	w.Host.Config.Retention = config.Retention{Last: longHistory}
	w.BackUpPlainly()
	return w
}

func TestLargeStoreExpiresOnceADay(t *testing.T) {
	t.Parallel()
	w := newLargeWorld(t)
	want := func(when string, extra int) {
		t.Helper()
		if got := len(w.Backups("web")); got != longHistory+extra {
			t.Fatalf("%s, there are %d backups, want %d", when, got, longHistory+extra)
		}
	}
	w.BackUpPlainly()
	want("on the same day", 1)
	makeDue(w)
	w.BackUpPlainly("web")
	want("on the next day", 0)
	w.BackUpPlainly()
	want("after a run that covered only one service", 0)

	w.AddService("new")
	w.BackUpPlainly()
	want("with a short series, which could soon lose more than half", 0)
	w.RemoveService("new")

	w.Host.Config.Retention.Last = 10
	w.AddService("newer")
	w.WantError(w.TryBackUpPlainly(), "more than half")
	w.RemoveService("newer")
	w.WantError(w.TryBackUpPlainly(), "more than half") // the alarm must last
	w.Host.Config.Retention.Last = longHistory
	w.BackUpPlainly()
	w.BackUp("")
	want("with --allow-shrink", 0)
}

// TestRemovalOutdatesSavedListing removes the backups on another manager.
func TestRemovalOutdatesSavedListing(t *testing.T) {
	t.Parallel()
	w := newLargeWorld(t)
	w.AddService("shop")
	w.BackUpPlainly("shop")
	checkAsAgent(w)

	agentsStateDir := w.Host.Config.StateDir
	w.Host.Config.StateDir = t.TempDir()
	o := volume.RemoveOptions{Services: []string{"shop"}, Progress: w.Progress}
	_, err := w.Open().RemoveSelected(t.Context(), o)
	unconfirmed, ok := errors.AsType[volume.UnconfirmedError](err)
	if !ok {
		t.Fatalf("got %v, want a token", err)
	}
	o.Token = unconfirmed.Token
	_, err = w.Open().RemoveSelected(t.Context(), o)
	require.NoError(t, err)

	w.Host.Config.StateDir = agentsStateDir
	for _, b := range watch(w).Services {
		if hasBackup := !b.At.IsZero(); hasBackup != (b.Service == "web") {
			t.Errorf("the agent finds a backup of %s: %v", b.Service, hasBackup)
		}
	}
}

// TestSpotCheckShowsDamage changes a store that is so large that the agent keeps its listing for two hours.
func TestSpotCheckShowsDamage(t *testing.T) {
	t.Parallel()
	w := newLargeWorld(t)
	repository := filepath.Join(w.Store, w.Backups("web")[0].Repository)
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
		w.State.Policy.Runs.Ended = time.Now()
		checkAsAgent(w)
		run(c.damage)
		checkAsAgent(w) // it has its saved listing
		ageListings(w, time.Hour)
		if b := watch(w).Services[0]; !b.NewestDamaged {
			t.Errorf("an hour after %s, the agent finds %+v", name, b)
		}
		run(c.repair)
	}
}
