package e2e

import (
	"fmt"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookMaintenance stops and starts three managers, the leader last, while
// others write.
func runbookMaintenance(t *testing.T) {
	r := newRunbook(t, "maintenance", "", lab.Options{Managers: 3, Workers: 1, Autolock: true})
	r.populate("m1")
	r.backups()
	r.loseLeader()
	stopped := 0
	for _, name := range r.leaderLast() {
		r.maintained(name)
		r.at("Be sure", "docker node inspect").said = []string{"active"}
		r.at("Be sure", "swarmdr quorum --safe-to-stop").said = []string{"this manager can be stopped safely"}
		r.at("Be sure", "swarmdr quorum").said = []string{"you can lose 1 more manager", "this manager can be stopped safely"}
		r.at("What to do", "systemctl stop").after = func() {
			stopped++
			r.wantWrites(r.others(name)[0], fmt.Sprintf("while-%s-is-down", name))
		}
		r.follow()
		r.wantManagers(name)
	}
	if stopped != 3 {
		t.Errorf("%d managers were stopped", stopped)
	}
	r.mustShell("docker node update --availability drain " + r.here)
	r.notes = nil
	r.waitFor("no task is left on "+r.here, func() bool { return r.tasks(r.here) == 0 })
	r.follow("To go back")
	r.waitFor("tasks are on "+r.here+" again", func() bool { return r.tasks(r.here) == 1 })
}

// loseLeader stops more managers than may be, and starts them again.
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

// maintained is the manager that is next.
func (r *runbook) maintained(name string) {
	r.here, r.words["MANAGER"], r.notes = name, name, nil
	r.at("What to do", "docker node ps").after = func() {
		r.waitFor("no task is left on "+name, func() bool { return r.tasks(name) == 0 })
	}
	r.at("What to do", "docker node update --availability active").after = func() {
		r.waitFor("tasks are on "+name+" again", func() bool { return r.tasks(name) == 1 })
	}
	r.at("See that it worked", "docker node inspect").said = []string{"reachable"}
}

// wantWrites: within a minute somebody leads, and takes a secret.
func (r *runbook) wantWrites(node, name string) {
	r.Helper()
	begin := time.Now()
	r.waitFor("a secret is written on "+node, func() bool {
		_, err := r.secret(node, name)
		return err == nil
	})
	r.Logf("written after %v", time.Since(begin).Round(100*time.Millisecond))
}
