package restore_test

import (
	"crypto/rand"
	"maps"
	"os/exec"
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func incompressibleFile() files {
	content := make([]byte, 100<<10)
	_, _ = rand.Read(content)
	return files{"random": string(content)}
}

// Two services use the same files. The last good backup of app is in a damaged repository, and web has a newer one.
func TestRecoveryBesideDamagedBackup(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	t.Run("one volume", func(t *testing.T) {
		testBesideDamagedBackup(newWorld(t, "n1", "n2"), volumetest.VolumeAt("uploads", "/uploads"), volumetest.VolumeAt("uploads", "/uploads"))
	})
	t.Run("nested paths", func(t *testing.T) {
		w := newWorld(t, "n1", "n2")
		testBesideDamagedBackup(w, volumetest.BindAt(w.Nodes["n1"].Binds+"/srv/uploads", "/uploads"), volumetest.BindAt(w.Nodes["n1"].Binds+"/srv", "/srv"))
	})
}

func testBesideDamagedBackup(w *world, ofApp, ofWeb workload.Mount) {
	t := w.T
	uploads := incompressibleFile()
	state := w.Nodes["n1"].VolumeDir("state")
	w.Deploy("app", volumetest.Labels("=true"), ofApp, volumetest.VolumeAt("state", "/state"))
	w.Deploy("web", volumetest.Labels("=true"), ofWeb)
	w.Write(pathOf(w, place{"n1", volumetest.DataOf(ofApp, 1)}), uploads)
	w.Write(state, incompressibleFile())
	w.BackUp("")

	// The small packs have the trees, without which restic would retry for minutes.
	require.NoError(t, exec.Command("find", w.Store, "-path", "*/data/??/*", "-size", "+50k", "-delete").Run())
	w.Empty(state)
	_, err := w.TryBackUp(volumebackup.Options{})
	t.Logf("the backup that finds the damage: %v", err)
	w.BackUp("suspect")
	if protected := health.ServicesIn(w.Report().Protection(), health.Protected); !slices.Equal(protected, []string{"web"}) {
		t.Fatalf("the protected services are %v, want only web", protected)
	}

	for _, p := range w.LoseAll(renamed)() {
		if p.Service != "app" {
			t.Errorf("the recovery has the problem %+v", p)
		}
	}
	if tasks := running(w, "web"); len(tasks) != 1 || tasks[0].NodeID != "a" {
		t.Errorf("web runs the tasks %+v, want one on node a", tasks)
	}
	if got := filesAt(w, place{"a", volumetest.DataOf(ofApp, 1)}); !maps.Equal(got, uploads) {
		t.Errorf("web has %d files, which differ from its backup", len(got))
	}
	if len(running(w, "app")) > 0 {
		t.Error("app runs without its state")
	}
}
