package manual_test

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookAllManagersLost has no kit. TestFirstHalfHour follows the runbook with one.
func runbookAllManagersLost(t *testing.T) {
	r := newRunbook(t, "all-managers-lost", "m1", lab.Options{Managers: 3, Workers: 1, Autolock: true})
	r.Env = append(r.Env, "HOME="+r.Dir)
	bare := map[string]string{}
	for _, name := range r.Managers() {
		bare[name] = r.Read(r.Node(name).ConfigFile())
	}
	backups(r)
	shipper := r.StartShipper()
	l := r.Save("m1")
	l.Acked = append(l.Acked, l.Late...) // in no snapshot, but shipped
	r.AwaitReplay()
	shipper.Killed()
	r.LoseManagers()
	for name, text := range bare {
		r.Write(r.Node(name).ConfigFile(), text)
	}
	r.BeforeSetup()
	r.Start("m1", "m2", "m3")
	r.Words["RECIPIENT"], r.Hosts["each other manager"] = r.Recipient, []string{"m2", "m3"}
	r.Words["MANAGERS"] = flags(r, "m2", "m3")
	symptom(r, "m1", "docker node ls")
	symptom(r, "w1", "docker node ls")
	r.At("Confirm the problem", "swarmdr quorum").Code = 2
	r.At("Confirm the problem", "docker info").Said = []string{"10.99.0.11:2377"}
	const without = "What to do/Without a kit"
	r.At(without, "swarmdr snapshot list").Said = []string{"SHIPPED LOG OF"}
	r.At(without, "swarmdr recover plan").Said = []string{"of the shipped log", "Changes to the swarm after "}
	run := r.At(without, "swarmdr recover run")
	run.Said = []string{"No backups run yet", "run `swarmdr setup`"}
	run.After = func() { r.WantRestored("m1", l, true) } // before setup adds its config
	agents, waiting := r.Agents(), r.Managers()
	setup := r.At(without, "swarmdr setup")
	setup.Flags = " --no-agent" // a lab has no systemd
	setup.After = func() {
		agents.StartAgent(waiting[0])
		waiting = waiting[1:]
	}
	status := r.At("Verify the result", "swarmdr status")
	status.Flags = " || [ $? = 1 ]" // it warns of the local store
	status.Before = func() { r.AwaitBackupsInStatus("m1") }
	r.Follow("Confirm the problem", without, "Verify the result")
	wantManagers(r, "m1")
	r.WantKey("m1", true)
	r.WantReady("m1", "w1")
	if got := r.Container("w1"); got != l.Container {
		t.Errorf("the container on w1 was %s and is %s", l.Container, got)
	}
}
