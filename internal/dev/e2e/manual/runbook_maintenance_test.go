package manual_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookMaintenance stops and starts three managers, the leader last, while
// others write. The first one has a service with data.
func runbookMaintenance(t *testing.T) {
	r := newRunbook(t, "maintenance", "", lab.Options{Managers: 3, Workers: 1, Autolock: true})
	r.Populate("m1")
	backups(r)
	loseLeader(r)
	stopped, managers := 0, leaderLast(r)
	app := r.DeployApplication("m1", managers[0], "db")
	r.Words["SERVICE"] = "db"
	for _, name := range managers {
		maintained(r, name)
		if name == app.Home {
			checksAndPins(r, app)
		} else {
			r.At("What to do", "docker service update").Skip = true
		}
		r.At("Confirm the problem", "docker node inspect").Said = []string{"active"}
		r.At("Confirm the problem", "swarmdr quorum --safe-to-stop").Said = []string{"this manager can be stopped safely"}
		r.At("Confirm the problem", "swarmdr quorum").Said = []string{"you can lose 1 more manager", "this manager can be stopped safely"}
		r.At("What to do", "systemctl stop").After = func() {
			stopped++
			wantWrites(r, r.Others(name)[0], fmt.Sprintf("while-%s-is-down", name))
		}
		r.Follow()
		wantManagers(r, name)
		app.WantData(name)
	}
	if stopped != 3 {
		t.Errorf("%d managers were stopped", stopped)
	}
	mustShell(r, "docker node update --availability drain "+r.Here)
	r.Notes = nil
	r.WaitFor("no task is left on "+r.Here, func() bool { return r.Tasks(r.Here) == 0 })
	r.Follow("Roll back")
	r.WaitFor("tasks are on "+r.Here+" again", func() bool { return r.Tasks(r.Here) == 1 })
}

// checksAndPins expects the check before a drain to name the service db, and the pin to end
// that risk without a restart.
func checksAndPins(r *e2e.Runbook, app *e2e.Application) {
	const separated, tasks = "without its volume db", "docker service ps --quiet db"
	check, before := r.At("What to do", "swarmdr services --if-drained"), r.Succeed(r.Here, tasks)
	check.Code, check.Said = 8, []string{separated}
	r.At("What to do", "docker service update --detach --constraint-add").After = func() {
		if out, _, code := r.Try(r.Here, "services", "--if-drained", app.Home); code != 8 || strings.Contains(out, separated) {
			r.Errorf("after the pin: exit %d\n%s", code, out)
		}
		if after := r.Succeed(r.Here, tasks); after != before {
			r.Errorf("the pin changed the tasks of db from %q to %q", before, after)
		}
	}
}

// loseLeader stops enough managers to lose the quorum, and restarts them.
func loseLeader(r *e2e.Runbook) {
	r.Helper()
	r.Kill("m2", "m3")
	symptom(r, "m1", "docker node ls")
	r.Start("m2", "m3")
	r.Unlock("m2")
	r.Unlock("m3")
	r.WantAllUp()
}

// leaderLast are the managers in the order of a maintenance.
func leaderLast(r *e2e.Runbook) []string {
	r.Helper()
	leader := r.Leader()
	return append(r.Others(leader), leader)
}

// maintained selects the next manager for maintenance.
func maintained(r *e2e.Runbook, name string) {
	r.Here, r.Words["MANAGER"], r.Notes = name, name, nil
	r.At("What to do", "docker node ps").After = func() {
		r.WaitFor("no task is left on "+name, func() bool { return r.Tasks(name) == 0 })
	}
	r.At("What to do", "docker node update --availability active").After = func() {
		r.WaitFor("tasks are on "+name+" again", func() bool { return r.Tasks(name) > 0 })
	}
	r.At("Verify the result", "docker node inspect").Said = []string{"reachable"}
}

// wantWrites checks that the swarm has a leader and accepts a secret within a minute.
func wantWrites(r *e2e.Runbook, node, name string) {
	r.Helper()
	begin := time.Now()
	r.WaitFor("a secret is written on "+node, func() bool {
		_, err := r.Secret(node, name)
		return err == nil
	})
	r.Logf("written after %v", time.Since(begin).Round(100*time.Millisecond))
}
