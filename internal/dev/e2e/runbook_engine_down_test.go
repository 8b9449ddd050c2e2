package e2e

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookEngineDown has the fault of the runbook's example. TestCauses has the others.
func runbookEngineDown(t *testing.T) {
	r := newRunbook(t, "engine-down", "m1", lab.Options{})
	r.setDaemonOption(`"live-restore": true`)
	if causes := r.causes("m1", "quorum"); len(causes) != 1 || causes[0].Code != "live-restore" || causes[0].Status.String() != "warning" {
		t.Errorf("while dockerd runs: %+v", causes)
	}
	r.stop("m1")
	if r.lab.Start(r.Context(), "m1") == nil {
		t.Fatal("dockerd starts with live-restore")
	}
	r.symptom("m1", "docker info")
	status := r.at("Confirm the problem", "swarmdr status")
	status.code, status.after = 2, func() { r.followFix("m1", status.out, 0) }
	r.follow()
}
