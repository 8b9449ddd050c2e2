package e2e

import (
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookAgentDown keeps m2's agent down with an invalid configuration. systemctl and journalctl are
// fakes. TestRunbookAgentDown in package systemd uses a real systemd.
func runbookAgentDown(t *testing.T) {
	r := newRunbook(t, "agent-down", "m1", lab.Options{Managers: 3, Autolock: true})
	r.write(r.dir+"/systemctl", "#!/bin/sh\ncase $1 in status) exit 3;; is-active) echo active;; esac\n")
	r.write(r.dir+"/journalctl", "#!/bin/sh\n")
	r.shell("m1", "chmod +x systemctl journalctl")
	a := r.agents()
	a.configure(noBackups)
	a.startAgent("m1", "m2", "m3")
	a.reportOf("m1", "the words of all agents", heardAll)

	a.configureOne("m2", "  - {name: check, cron: '* * * *', run: [store, check]}\n")
	a.endAgent("m2", syscall.SIGTERM)
	r.words["MANAGER"] = "m2"
	r.symptom("m1", "swarmdr quorum")
	r.at("Confirm the problem", "swarmdr quorum").code = 1
	r.at("Confirm the problem", "systemctl status").code = 3
	bad := r.at("What to do", "swarmdr config check")
	bad.code, bad.said = 2, []string{"schedules[0].cron"}
	bad.after = func() {
		a.configureOne("m2", noBackups)
		bad.code, bad.said = 0, nil
	}
	r.at("What to do", "systemctl restart swarmdr").before = func() { a.startAgent("m2") }
	r.follow()
	r.reportOfAll(a)
}

const noBackups = "  - {name: check, cron: '@yearly', run: [store, check]}\n"

// heardAll reports whether all agents contributed to a report.
func heardAll(r health.Report) bool {
	for _, m := range r.Quorum.Managers {
		if m.Local == nil {
			return false
		}
	}
	return len(r.Quorum.Managers) > 0
}

func (r *runbook) reportOfAll(a *agents) {
	r.Helper()
	for _, name := range r.managers() {
		a.reportOf(name, "the words of all agents", heardAll)
	}
	if out, _ := r.shell("m1", "swarmdr quorum"); strings.Contains(out, "is unreachable") || strings.Contains(out, "does not answer") {
		r.Errorf("an agent is still reported:\n%s", out)
	}
}
