package e2e

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookLockedAfterReboot: all managers were restarted.
func runbookLockedAfterReboot(t *testing.T) {
	r := newRunbook(t, "locked-after-reboot", "m1", lab.Options{Managers: 3, Workers: 1, Autolock: true})
	r.populate("m1")
	acked := r.secrets("m1", "acked", 3)
	r.kill("m1", "m2", "m3")
	r.start("m1", "m2", "m3")
	r.symptom("m1", "docker node ls")
	r.symptom("m2", "docker service ls")
	r.words["MANAGERS"] = r.flags("m2", "m3")
	r.at("Confirm the problem", "docker info").said = []string{"locked"}
	lost := r.at("Confirm the problem", "swarmdr quorum")
	lost.code, lost.said = 2, []string{"the quorum is lost", "m1 is locked and is waiting for the unlock key"}
	r.at("Confirm the problem", "swarmdr key check").said = []string{"current"}
	r.at("Verify the result", "swarmdr quorum").said = []string{"you can lose 1 more manager"}
	r.follow()
	r.wantManagers("m1")
	r.wantSecrets("m1", acked)
	r.wantReady("m1", "w1")
}
