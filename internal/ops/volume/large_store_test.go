package volume

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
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
