package volume

import (
	"errors"
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestMoveStopsEveryWriter(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "n1")
	ctx := t.Context()
	w.deploy("app", labels("=true"), volumeAt("app", "/data"))
	w.deploy("cron", nil, volumeAt("app", "/data"))
	w.deploy("proxy", nil, workload.Mount{Type: workload.Volume, Source: "app", Target: "/data", ReadOnly: true})
	w.deploy("unrelated", nil, volumeAt("cache", "/data"))
	var writers []string
	for _, s := range Writers(w.inventory()) {
		writers = append(writers, s.Name)
	}
	if !slices.Equal(writers, []string{"app", "cron"}) {
		t.Fatalf("the writers are %v", writers)
	}
	move := Move{w.open(), w.progress}

	w.wantError(move.Stop(ctx, []string{"app"}), "service cron on n1 could write")
	w.nodes["n1"].Run("plain", "", engine.ContainerMount{Volume: "app", Target: "/data", Writable: true})
	w.wantError(move.Stop(ctx, writers), "on n1 could write")
	w.nodes["n1"].Stop("plain")
	require.NoError(t, move.Stop(ctx, writers))
	_, err := move.BackUp(ctx)
	require.NoError(t, err)

	w.edit("cron", (*workload.Service).Unpin)
	if _, err := move.BackUp(ctx); !errors.Is(err, ErrStillWriting) {
		t.Errorf("after a writer has started again: %v", err)
	}
}
