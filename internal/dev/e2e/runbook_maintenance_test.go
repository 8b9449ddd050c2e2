package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookMaintenance stops and starts three managers, the leader last, while
// others write. The first one has a service with data.
func runbookMaintenance(t *testing.T) {
	r := newRunbook(t, "maintenance", "", lab.Options{Managers: 3, Workers: 1, Autolock: true})
	r.populate("m1")
	r.backups()
	r.loseLeader()
	stopped, managers := 0, r.leaderLast()
	app := r.deployApplication("m1", managers[0], "db")
	r.words["SERVICE"] = "db"
	for _, name := range managers {
		r.maintained(name)
		if name == app.home {
			r.checksAndPins(app)
		} else {
			r.at("What to do", "docker service update").skip = true
		}
		r.at("Confirm the problem", "docker node inspect").said = []string{"active"}
		r.at("Confirm the problem", "swarmdr quorum --safe-to-stop").said = []string{"this manager can be stopped safely"}
		r.at("Confirm the problem", "swarmdr quorum").said = []string{"you can lose 1 more manager", "this manager can be stopped safely"}
		r.at("What to do", "systemctl stop").after = func() {
			stopped++
			r.wantWrites(r.others(name)[0], fmt.Sprintf("while-%s-is-down", name))
		}
		r.follow()
		r.wantManagers(name)
		app.wantData(name)
	}
	if stopped != 3 {
		t.Errorf("%d managers were stopped", stopped)
	}
	r.mustShell("docker node update --availability drain " + r.here)
	r.notes = nil
	r.waitFor("no task is left on "+r.here, func() bool { return r.tasks(r.here) == 0 })
	r.follow("Roll back")
	r.waitFor("tasks are on "+r.here+" again", func() bool { return r.tasks(r.here) == 1 })
}

// checksAndPins expects the check before a drain to name the service db, and the pin to end
// that risk without a restart.
func (r *runbook) checksAndPins(app *application) {
	const separated, tasks = "without its volume db", "docker service ps --quiet db"
	check, before := r.at("What to do", "swarmdr services --if-drained"), r.succeed(r.here, tasks)
	check.code, check.said = 8, []string{separated}
	r.at("What to do", "docker service update --detach --constraint-add").after = func() {
		if out, _, code := r.try(r.here, "services", "--if-drained", app.home); code != 8 || strings.Contains(out, separated) {
			r.Errorf("after the pin: exit %d\n%s", code, out)
		}
		if after := r.succeed(r.here, tasks); after != before {
			r.Errorf("the pin changed the tasks of db from %q to %q", before, after)
		}
	}
}

// loseLeader stops enough managers to lose the quorum, and restarts them.
func (r *runbook) loseLeader() {
	r.Helper()
	r.kill("m2", "m3")
	r.symptom("m1", "docker node ls")
	r.start("m2", "m3")
	r.unlock("m2")
	r.unlock("m3")
	r.wantAllUp()
}

// leaderLast are the managers in the order of a maintenance.
func (r *runbook) leaderLast() []string {
	r.Helper()
	leader := r.leader()
	return append(r.others(leader), leader)
}

// maintained selects the next manager for maintenance.
func (r *runbook) maintained(name string) {
	r.here, r.words["MANAGER"], r.notes = name, name, nil
	r.at("What to do", "docker node ps").after = func() {
		r.waitFor("no task is left on "+name, func() bool { return r.tasks(name) == 0 })
	}
	r.at("What to do", "docker node update --availability active").after = func() {
		r.waitFor("tasks are on "+name+" again", func() bool { return r.tasks(name) > 0 })
	}
	r.at("Verify the result", "docker node inspect").said = []string{"reachable"}
}

// wantWrites checks that the swarm has a leader and accepts a secret within a minute.
func (r *runbook) wantWrites(node, name string) {
	r.Helper()
	begin := time.Now()
	r.waitFor("a secret is written on "+node, func() bool {
		_, err := r.secret(node, name)
		return err == nil
	})
	r.Logf("written after %v", time.Since(begin).Round(100*time.Millisecond))
}
