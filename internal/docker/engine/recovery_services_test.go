package engine

import (
	"testing"

	"github.com/moby/moby/api/types/swarm"
)

// An update that is rolled back is under way until that is done.
func TestServiceUpdate(t *testing.T) {
	for state, want := range map[swarm.UpdateState]string{
		"": "", swarm.UpdateStateUpdating: "", swarm.UpdateStateRollbackStarted: "",
		swarm.UpdateStateCompleted: "completed", swarm.UpdateStatePaused: "paused", swarm.UpdateStateRollbackCompleted: "rollback_completed",
	} {
		s := swarm.Service{}
		if state != "" {
			s.UpdateStatus = &swarm.UpdateStatus{State: state}
		}
		got := service(s, nil)
		if got.Ended != want || got.Updating != (state != "" && want == "") {
			t.Errorf("%s: updating %v, ended %q", state, got.Updating, got.Ended)
		}
	}
}
