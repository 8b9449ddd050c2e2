package e2e

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookAllManagersLost has no kit. TestFirstHalfHour follows the runbook with one.
func runbookAllManagersLost(t *testing.T) {
	r := newRunbook(t, "all-managers-lost", "m1", lab.Options{Managers: 3, Workers: 1, Autolock: true})
	r.env = append(r.env, "HOME="+r.dir)
	bare := map[string]string{}
	for _, name := range r.managers() {
		bare[name] = r.read(r.node(name).ConfigFile())
	}
	r.backups()
	shipper := r.startShipper()
	l := r.save("m1")
	l.acked = append(l.acked, l.late...) // in no snapshot, but shipped
	r.awaitReplay()
	shipper.killed()
	r.loseManagers()
	for name, text := range bare {
		r.write(r.node(name).ConfigFile(), text)
	}
	r.beforeSetup()
	r.start("m1", "m2", "m3")
	r.words["RECIPIENT"], r.hosts["each other manager"] = r.recipient, []string{"m2", "m3"}
	r.words["MANAGERS"] = r.flags("m2", "m3")
	r.symptom("m1", "docker node ls")
	r.symptom("w1", "docker node ls")
	r.at("Confirm the problem", "swarmdr quorum").code = 3
	r.at("Confirm the problem", "docker info").said = []string{"10.99.0.11:2377"}
	const without = "What to do/Without a kit"
	r.at(without, "swarmdr snapshot list").said = []string{"SHIPPED LOG OF"}
	r.at(without, "swarmdr recover plan").said = []string{"of the shipped log", "LOST      everything written after index "}
	run := r.at(without, "swarmdr recover run")
	run.said = []string{"Run `swarmdr setup`"}
	run.after = func() { r.wantRestored("m1", l, true) } // before setup adds its config
	agents, waiting := r.agents(), r.managers()
	setup := r.at(without, "swarmdr setup")
	setup.flags = " --no-agent" // a lab has no systemd
	setup.after = func() {
		agents.startAgent(waiting[0])
		waiting = waiting[1:]
	}
	status := r.at("Verify the result", "swarmdr status")
	status.flags = " || [ $? = 1 ]" // it warns of the local store
	status.before = func() { r.awaitBackupsInStatus("m1") }
	r.follow("Confirm the problem", without, "Verify the result")
	r.wantManagers("m1")
	r.wantKey("m1", true)
	r.wantReady("m1", "w1")
	if got := r.container("w1"); got != l.container {
		t.Errorf("the container on w1 was %s and is %s", l.container, got)
	}
}
