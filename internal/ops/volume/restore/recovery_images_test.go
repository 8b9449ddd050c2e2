package restore_test

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func TestImageSwitch(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "n1", "n2")
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
	pinned := "registry.internal:5000/web:2@sha256:" + strings.Repeat("0", 64)
	w.BuildImage("n1", pinned, "web")
	w.DeployImage("web", pinned, "n1")
	w.Edit("web", func(s *workload.Service) { s.Labels[workload.StackImageLabel] = "registry.internal:5000/web:2" })
	w.BackUp("")
	b := recovery.DataBackup{Service: "web", Image: pinned, Name: w.Backups(workload.ImageOf("web").String())[0].Name()}
	o := w.RestoreOptions(volumerestore.Options{})
	open := func() *volume.Swarm {
		s := w.Open()
		require.NoError(w, s.ReadBackups(w.Context(), w.Point))
		return s
	}
	for nodeID, want := range map[string]bool{"n1": false, "n2": true} {
		w.State.Tasks = []workload.Task{{ID: "t", ServiceID: "web", Slot: 1, NodeID: nodeID, State: "rejected", Error: "connection refused"}}
		if lacks, err := volumerestore.LacksImage(w.Context(), open(), b, o); err != nil || lacks != want {
			w.Errorf("%s lacks the image: %v, %v", nodeID, lacks, err)
		}
	}
	require.NoError(w, volumerestore.SwitchImage(w.Context(), open(), b, o))
	if s := w.State.Services[0]; s.Image != volumerestore.RestoredName(pinned) || s.Labels[workload.StackImageLabel] != s.Image {
		w.Errorf("the service has the image %s and the labels %v", s.Image, s.Labels)
	}
}
