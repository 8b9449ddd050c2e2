package volume

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func TestRestoredName(t *testing.T) {
	for image, repository := range map[string]string{
		"app": "app", "app:1": "app", "host:5000/app": "host:5000/app", "host:5000/team/app:1": "host:5000/team/app",
	} {
		if got := restoredName(image + "@sha256:0123456789abcdef"); got != repository+":restored-0123456789ab" {
			t.Errorf("%s becomes %s", image, got)
		}
	}
}

func testImageSwitch(w *world) {
	pinned := "registry.internal:5000/web:2@sha256:" + strings.Repeat("0", 64)
	w.buildImage("n1", pinned, "web")
	w.deployImage("web", pinned, "n1")
	w.edit("web", func(s *workload.Service) { s.Labels[workload.StackImageLabel] = "registry.internal:5000/web:2" })
	w.backUp("")
	b := recovery.DataBackup{Service: "web", Image: pinned, Name: w.backups(workload.ImageOf("web").String())[0].Name()}
	open := func() *recoveryRun {
		s := w.open()
		require.NoError(w, s.readBackups(w.Context(), w.point))
		return s.newRecoveryRun(w.Context(), w.restoreOptions(RestoreOptions{}))
	}
	for nodeID, want := range map[string]bool{"n1": false, "n2": true} {
		w.state.Tasks = []workload.Task{{ID: "t", ServiceID: "web", Slot: 1, NodeID: nodeID, State: "rejected", Error: "connection refused"}}
		if lacks, err := open().lacksImage(w.Context(), b); err != nil || lacks != want {
			w.Errorf("%s lacks the image: %v, %v", nodeID, lacks, err)
		}
	}
	require.NoError(w, open().switchImage(w.Context(), b))
	if s := w.state.Services[0]; s.Image != restoredName(pinned) || s.Labels[workload.StackImageLabel] != s.Image {
		w.Errorf("the service has the image %s and the labels %v", s.Image, s.Labels)
	}
}
