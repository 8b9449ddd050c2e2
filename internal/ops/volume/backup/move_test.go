package backup_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestMoveStopsEveryWriter(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "n1")
	ctx := t.Context()
	w.Deploy("app", volumetest.Labels("=true"), volumetest.VolumeAt("app", "/data"))
	w.Deploy("cron", nil, volumetest.VolumeAt("app", "/data"))
	w.Deploy("proxy", nil, workload.Mount{Type: workload.Volume, Source: "app", Target: "/data", ReadOnly: true})
	w.Deploy("unrelated", nil, volumetest.VolumeAt("cache", "/data"))
	var writers []string
	for _, s := range volumebackup.Writers(w.Inventory()) {
		writers = append(writers, s.Name)
	}
	if !slices.Equal(writers, []string{"app", "cron"}) {
		t.Fatalf("the writers are %v", writers)
	}
	move := volumebackup.NewMove(w.Open(), w.Progress)

	w.WantError(move.Stop(ctx, []string{"app"}), "service cron on n1 could write")
	w.Nodes["n1"].Run("plain", "", engine.ContainerMount{Volume: "app", Target: "/data", Writable: true})
	w.WantError(move.Stop(ctx, writers), "on n1 could write")
	w.Nodes["n1"].Stop("plain")
	require.NoError(t, move.Stop(ctx, writers))
	_, err := move.BackUp(ctx)
	require.NoError(t, err)

	w.Edit("cron", (*workload.Service).Unpin)
	if _, err := move.BackUp(ctx); !errors.Is(err, volumebackup.ErrStillWriting) {
		t.Errorf("after a writer has started again: %v", err)
	}
}
