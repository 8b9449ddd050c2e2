package e2e

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

func runbookAllManagersLost(t *testing.T) {
	r := newRunbook(t, "all-managers-lost", "m1", lab.Options{Managers: 3, Workers: 1, Autolock: true})
	r.backups()
	shipper := r.startShipper()
	l := r.save("m1")
	l.acked = append(l.acked, l.late...) // in no snapshot, but shipped
	r.awaitReplay()
	shipper.killed()
	r.loseManagers()
	r.start("m1", "m2", "m3")
	r.words["MANAGERS"] = r.flags("m2", "m3")
	r.symptom("m1", "docker node ls")
	r.symptom("w1", "docker node ls")
	r.at("Be sure", "swarmdr quorum").code = 3
	r.at("Be sure", "docker info").said = []string{"10.99.0.11:2377"}
	r.at("What to do", "swarmdr snapshot list").said = []string{"SHIPPED LOG OF"}
	r.at("What to do", "swarmdr recover plan").said = []string{"of the shipped log", "LOST      everything written after index "}
	r.follow()
	r.wantManagers("m1")
	r.wantRestored("m1", l, true)
	r.wantKey("m1", true)
	r.wantReady("m1", "w1")
	if got := r.container("w1"); got != l.container {
		t.Errorf("the container on w1 was %s and is %s", l.container, got)
	}
}
