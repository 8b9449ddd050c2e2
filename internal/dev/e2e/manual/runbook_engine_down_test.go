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
	r.At("What to do", "swarmdr recover accept").Skip = true
	r.Follow()

	backups(r)
	r.Succeed("m1", "swarmdr backup --mode hot && docker swarm leave --force")
	symptom(r, "m1", "swarmdr status", "This host was a manager")
	const left = "What to do/The host has left on purpose"
	r.At(left, "swarmdr recover accept").Said = []string{"Accepted that this host has left"}
	r.Follow(left)
	if out, code := r.Shell("m1", "swarmdr quorum 2>&1"); code != 3 {
		t.Errorf("quorum exits with code %d on a host that has left, want 3:\n%s", code, out)
	}
}
