package restore

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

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
