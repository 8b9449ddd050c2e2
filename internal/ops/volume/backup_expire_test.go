package volume

import (
	"context"
	"encoding/json"
	"errors"
	"testing"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestNoPruneFollowsFailedRemoval(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "n1")
	w.deploy("app", labels(".pause=false"), volumeAt("app", "/data"))
	w.write(w.nodes["n1"].VolumeDir("app"), files{"rows": "1"})
	w.backUp("")

	w.host.Config.Retention.Last = 1
	s := w.open()
	send := s.send
	removals := 0
	s.send = func(ctx context.Context, n workload.Node, request []byte, onStep func(string)) ([]byte, error) {
		var r node.Request
		if json.Unmarshal(request, &r) == nil && r.Op == node.Forget {
			removals++
			return nil, errors.New("the node was killed")
		}
		return send(ctx, n, request, onStep)
	}
	_, err := s.backUp(t.Context(), BackupOptions{Progress: w.progress})
	w.wantError(err, "the node was killed")
	if removals != 1 {
		t.Errorf("the node got %d requests to remove data, want 1", removals)
	}
}
