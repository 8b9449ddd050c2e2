package volume

import (
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// The shared volume is left to the step of a stopped service, which the node refuses.
func TestSharedVolumeMustBePlaced(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "n1", "n2")
	w.deploy("app", labels("=true"), volumeAt("uploads", "/data"))
	w.deploy("init", labels("=true"), volumeAt("uploads", "/data"))
	w.scale("init", 0)
	w.write(w.nodes["n1"].VolumeDir("uploads"), photos)
	w.backUp("")
	restore := w.loseAll(renamed)
	wantHeld := func(obstacle string) {
		isReported := slices.ContainsFunc(restore(), func(p recovery.Problem) bool { return p.Service == "app" })
		if !isReported || w.countSteps("Restored") > 0 || w.inventory().Model.Running()["app"] > 0 {
			t.Fatalf("app counts as restored in spite of %s: %q", obstacle, w.steps)
		}
	}
	dir := w.nodes["a"].VolumeDir("uploads")
	w.write(dir, files{"settings": "new"})
	wantHeld("other files")
	w.empty(dir)
	w.nodes["a"].Run("other", "", engine.ContainerMount{Volume: "uploads", Target: "/data", Writable: true})
	wantHeld("a container")
	w.nodes["a"].Stop("other")
	w.mustRecover(restore)
	w.want(dir, photos)
}

func TestNodeConfirmsEachMount(t *testing.T) {
	d := workload.Data{Kind: workload.Volume, Source: "v"}
	f := &download{}
	for answer, want := range map[string]struct{ isPlaced, fails bool }{
		`{"protocol":1,"placed":[{"kind":"volume","source":"v"}]}`:  {isPlaced: true},
		`{"protocol":1,"present":[{"kind":"volume","source":"v"}]}`: {},
		`{"protocol":1}`: {fails: true},
	} {
		result, err := node.ParseResult([]byte(answer))
		require.NoError(t, err)
		m := &mountPlan{Mount: node.Mount{Part: volumes.Part{Data: d}}, owner: thisStep, source: f}
		step := Step{mounts: []*mountPlan{m}}
		if err := step.notePlaced(f, result); (err != nil) != want.fails || m.isPlaced != want.isPlaced {
			t.Errorf("%s: got %v, %v", answer, m.isPlaced, err)
		}
	}
}
