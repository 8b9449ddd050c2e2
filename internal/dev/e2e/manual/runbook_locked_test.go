package manual_test

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookLockedAfterReboot: all managers were restarted.
func runbookLockedAfterReboot(t *testing.T) {
	r := newRunbook(t, "locked-after-reboot", "m1", lab.Options{Managers: 3, Workers: 1, Autolock: true})
	r.Populate("m1")
	acked := r.Secrets("m1", "acked", 3)
	r.Words["KITFILE"] = r.Dir + "/kit.txt"
	r.SetUp("m1", "--store", r.Store(), "--new-kit", r.Words["KITFILE"])
	r.Kill("m1", "m2", "m3")
	r.Start("m1", "m2", "m3")
	symptom(r, "m1", "docker node ls")
	symptom(r, "m2", "docker service ls")
	r.Words["MANAGERS"] = flags(r, "m2", "m3")
	r.At("Confirm the problem", "docker info").Said = []string{"locked"}
	lost := r.At("Confirm the problem", "swarmdr quorum")
	lost.Code, lost.Said = 2, []string{"this manager cannot reach a quorum", "m1 is locked and is waiting for the unlock key"}
	r.At("Verify the result", "swarmdr quorum").Said = []string{"you can lose 1 more manager"}
	r.Follow()
	wantManagers(r, "m1")
	r.WantSecrets("m1", acked)
	r.WantReady("m1", "w1")
}
