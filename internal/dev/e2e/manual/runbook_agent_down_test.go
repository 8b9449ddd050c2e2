package manual_test

import (
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookAgentDown keeps m2's agent down with an invalid configuration. systemctl and journalctl are
// fakes. TestRunbookAgentDown in package systemd uses a real systemd.
func runbookAgentDown(t *testing.T) {
	r := newRunbook(t, "agent-down", "m1", lab.Options{Managers: 3, Autolock: true})
	r.Write(r.Dir+"/systemctl", "#!/bin/sh\ncase $1 in status) exit 3;; is-active) echo active;; esac\n")
	r.Write(r.Dir+"/journalctl", "#!/bin/sh\n")
	r.Shell("m1", "chmod +x systemctl journalctl")
	a := r.Agents()
	a.Configure(noBackups)
	a.StartAgent("m1", "m2", "m3")
	a.ReportOf("m1", "the words of all agents", heardAll)

	a.ConfigureOne("m2", "  - {name: check, cron: '* * * *', run: [store, check]}\n")
	a.EndAgent("m2", syscall.SIGTERM)
	r.Words["MANAGER"] = "m2"
	symptom(r, "m1", "swarmdr quorum")
	r.At("Confirm the problem", "swarmdr quorum").Code = 1
	r.At("Confirm the problem", "systemctl status").Code = 3
	bad := r.At("What to do", "swarmdr config check")
	bad.Code, bad.Said = 2, []string{"schedules[0].cron"}
	bad.After = func() {
		a.ConfigureOne("m2", noBackups)
		bad.Code, bad.Said = 0, nil
	}
	r.At("What to do", "systemctl restart swarmdr").Before = func() { a.StartAgent("m2") }
	r.Follow()
	reportOfAll(r, a)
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

func reportOfAll(r *e2e.Runbook, a *e2e.Agents) {
	r.Helper()
	for _, name := range r.Managers() {
		a.ReportOf(name, "the words of all agents", heardAll)
	}
	if out, _ := r.Shell("m1", "swarmdr quorum"); strings.Contains(out, "is unreachable") || strings.Contains(out, "does not answer") {
		r.Errorf("an agent is still reported:\n%s", out)
	}
}
