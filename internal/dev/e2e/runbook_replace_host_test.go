package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookReplaceHost replaces m3, which runs, by w1, and then m2, which has gone,
// by the machine that was m3. A service with data moves from m3 to w1.
func runbookReplaceHost(t *testing.T) {
	r := newRunbook(t, "replace-host", "m1", lab.Options{Managers: 3, Workers: 1, Autolock: true})
	r.populate("m1")
	r.leave("w1")
	r.removeDown("m1", 1)
	more := fmt.Sprintf("stores: [%s]\nrecipients: [%s]\n", r.store(), r.recipient)
	r.configure("w1", more)
	r.configure("m3", more)
	r.replaces("m3", "w1")
	r.words["ADDRESS"] = r.node("m1").Address.String()

	app := r.deployApplication("m1", "m3", "db")
	r.words["SERVICE"] = "db"
	r.checksAndPins(app)
	r.at("What to do", "docker service update --detach --constraint-rm").before = func() {
		r.waitFor("no task is left on m3", func() bool { return r.tasks("m3") == 0 })
		r.succeed("w1", "docker volume create db")
		r.succeed("w1", "cp -a "+app.dataFile("m3", "db")+" "+app.dataFile("w1", "db"))
	}
	r.at("What to do", "docker node demote").before = func() { app.wantData("m1") }
	r.at("What to do", "swarmdr quorum").code = 1 // the number of managers is even
	r.at("What to do", "docker swarm leave").before = func() { r.awaitWorker("m3") }
	gone := r.at("What to do", "swarmdr recover plan")
	gone.before = func() {
		r.wantManagers("m1")
		token := "$(docker --host " + r.node("m1").DockerHost() + " swarm join-token -q worker)"
		_, code := r.shell("m3", "docker swarm join --token "+token+" "+r.words["ADDRESS"]+":2377")
		if code != 0 {
			t.Fatal("the machine that was m3 does not join")
		}
		r.kill("m2")
		r.symptom("m1", "docker node ls")
		r.replaces("m2", "m3")
	}
	r.words["RECIPIENT"] = r.recipient
	r.at("What to do", "swarmdr key rotate").before = func() {
		r.wantManagers("m1")
		r.words["OTHERS"] = r.flags("m3", "w1")
	}
	r.setsUp()
	then := r.unlockKey()
	r.follow()
	r.wantManagers("m1")
	r.wantKey("m1", true)
	if r.unlockKey() == then {
		t.Error("the key was not rotated")
	}
	if out, _ := r.shell("m1", "docker node ls; swarmdr quorum"); strings.Contains(out, " m2 ") {
		t.Errorf("m2 is still there:\n%s", out)
	}

	r.replaces("m1", "m3")
	r.at("Roll back", "docker swarm leave").before = func() { r.awaitWorker("m3") }
	r.follow("Roll back")
	r.waitFor("m3 is no manager", func() bool { return strings.Join(r.managersOf("m1"), " ") == "m1 w1" })
}

// replaces sets the host to replace and its replacement.
func (r *runbook) replaces(old, fresh string) {
	r.words["MANAGER"], r.words["WORKER"] = old, fresh
	r.hosts["the new machine"] = []string{fresh}
}

// awaitWorker waits until a demoted manager reports itself as a worker.
func (r *runbook) awaitWorker(host string) {
	r.Helper()
	r.waitFor(host+" is a worker", func() bool {
		out, _ := r.shell(host, "docker info --format '{{.Swarm.ControlAvailable}}'")
		return strings.TrimSpace(out) == "false"
	})
}
