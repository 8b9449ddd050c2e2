package manual_test

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookEngineDown has the fault of the runbook's example. TestCauses has the others.
func runbookEngineDown(t *testing.T) {
	r := newRunbook(t, "engine-down", "m1", lab.Options{})
	setDaemonOption(r.Fixture, `"live-restore": true`)
	if causes := causes(r.Fixture, "m1", "quorum"); len(causes) != 1 || causes[0].Code != "live-restore" || causes[0].Status.String() != "warning" {
		t.Errorf("while dockerd runs: %+v", causes)
	}
	r.Stop("m1")
	if r.Lab.Start(r.Context(), "m1") == nil {
		t.Fatal("dockerd starts with live-restore")
	}
	symptom(r, "m1", "docker info")
	status := r.At("Confirm the problem", "swarmdr status")
	status.Code, status.After = 2, func() { followFix(r.Fixture, "m1", status.Out, 0) }
	r.Follow()
}
