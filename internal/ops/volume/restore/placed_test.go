package restore_test

import (
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// The shared volume is left to the step of a stopped service, which the node refuses.
func TestSharedVolumeMustBePlaced(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "n1", "n2")
	w.Deploy("app", volumetest.Labels("=true"), volumetest.VolumeAt("uploads", "/data"))
	w.Deploy("init", volumetest.Labels("=true"), volumetest.VolumeAt("uploads", "/data"))
	w.Scale("init", 0)
	w.Write(w.Nodes["n1"].VolumeDir("uploads"), volumetest.Photos)
	w.BackUp("")
	restore := w.LoseAll(renamed)
	wantHeld := func(obstacle string) {
		isReported := slices.ContainsFunc(restore(), func(p recovery.Problem) bool { return p.Service == "app" })
		if !isReported || w.CountSteps("Restored") > 0 || w.Inventory().Model.Running()["app"] > 0 {
			t.Fatalf("app counts as restored in spite of %s: %q", obstacle, w.Steps)
		}
	}
	dir := w.Nodes["a"].VolumeDir("uploads")
	w.Write(dir, files{"settings": "new"})
	wantHeld("other files")
	w.Empty(dir)
	w.Nodes["a"].Run("other", "", engine.ContainerMount{Volume: "uploads", Target: "/data", Writable: true})
	wantHeld("a container")
	w.Nodes["a"].Stop("other")
	w.MustRecover(restore)
	w.Want(dir, volumetest.Photos)
}
