package volume

import (
	"crypto/rand"
	"maps"
	"os/exec"
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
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
		testBesideDamagedBackup(newWorld(t, "n1", "n2"), volumeAt("uploads", "/uploads"), volumeAt("uploads", "/uploads"))
	})
	t.Run("nested paths", func(t *testing.T) {
		w := newWorld(t, "n1", "n2")
		testBesideDamagedBackup(w, bindAt(w.nodes["n1"].Binds+"/srv/uploads", "/uploads"), bindAt(w.nodes["n1"].Binds+"/srv", "/srv"))
	})
}

func testBesideDamagedBackup(w *world, ofApp, ofWeb workload.Mount) {
	t := w.T
	uploads := incompressibleFile()
	state := w.nodes["n1"].VolumeDir("state")
	w.deploy("app", labels("=true"), ofApp, volumeAt("state", "/state"))
	w.deploy("web", labels("=true"), ofWeb)
	w.write(w.pathOf(place{"n1", dataOf(ofApp, 1)}), uploads)
	w.write(state, incompressibleFile())
	w.backUp("")

	// The small packs have the trees, without which restic would retry for minutes.
	require.NoError(t, exec.Command("find", w.store, "-path", "*/data/??/*", "-size", "+50k", "-delete").Run())
	w.empty(state)
	_, err := w.tryBackUp(BackupOptions{})
	t.Logf("the backup that finds the damage: %v", err)
	w.backUp("suspect")
	if protected := health.ServicesIn(w.report().Protection(), health.Protected); !slices.Equal(protected, []string{"web"}) {
		t.Fatalf("the protected services are %v, want only web", protected)
	}

	for _, p := range w.loseAll(renamed)() {
		if p.Service != "app" {
			t.Errorf("the recovery has the problem %+v", p)
		}
	}
	if tasks := w.running("web"); len(tasks) != 1 || tasks[0].NodeID != "a" {
		t.Errorf("web runs the tasks %+v, want one on node a", tasks)
	}
	if got := w.filesAt(place{"a", dataOf(ofApp, 1)}); !maps.Equal(got, uploads) {
		t.Errorf("web has %d files, which differ from its backup", len(got))
	}
	if len(w.running("app")) > 0 {
		t.Error("app runs without its state")
	}
}
