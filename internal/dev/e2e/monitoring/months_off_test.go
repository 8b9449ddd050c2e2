package monitoring_test

import (
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/agent/schedule"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestMonthsOff starts three locked managers as after 120 days without power. It antedates their certificates and the
// states of their schedules, because a lab has no clock of its own.
func TestMonthsOff(t *testing.T) {
	tier.Need(t, tier.E2E)
	a := e2e.NewFixture(t, lab.Options{Managers: 3, Autolock: true}).Agents()
	a.Configure("  - {name: hot, cron: '@weekly', run: [backup, --mode, hot]}\n" +
		"  - {name: check, cron: '@weekly', once: true, run: [store, check]}\n" +
		"  - {name: verify, cron: '@weekly', once: true, catch_up: 168h, run: [snapshot, verify, --all]}\n")
	managers := a.Managers()
	mailboxes := map[string]*e2e.Mailbox{}
	for _, name := range managers {
		mailboxes[name] = a.Notified(name)
		a.On(name, "backup", "--mode", "hot")
	}
	a.StartAgent(managers...)
	for _, name := range managers {
		a.EndAgent(name, syscall.SIGTERM)
	}

	a.Kill(managers...)
	survivor := a.Newest()
	cluster := a.ClusterOf(survivor)
	for _, name := range managers {
		a.Date(name, cluster, time.Now().Add(-time.Minute))
		antedateSchedules(a, name, 120*24*time.Hour)
	}
	a.Start(managers...)
	a.StartAgent(managers...)
	for _, name := range managers {
		a.ReportOf(name, "the end of the late verification", func(r health.Report) bool {
			return slices.ContainsFunc(r.Schedules, func(s health.Schedule) bool { return s.Name == "verify" && s.Last != nil })
		})
		a.WaitFor("an alarm from "+name, func() bool { return mailboxes[name].Alarms() > 0 })
		if mailboxes[name].Count("") != 1 || mailboxes[name].Count("the certificate of "+name+" expired") != 1 {
			t.Errorf("want one alarm from %s, about its certificate:\n%s", name, mailboxes[name])
		}
	}

	others := a.Others(survivor)
	flags := a.RecoverFlags(e2e.SwarmCase{Autolock: true, Method: "rebuild"}, others)
	a.RunRecovery(survivor, a.Plan(survivor, flags).Token, flags, others)
	for _, name := range managers {
		r := a.ReportOf(name, "all managers", func(r health.Report) bool { return r.Quorum.Reachable == len(managers) })
		if failing := r.Failing(); len(failing) > 0 {
			t.Errorf("after the recovery, %s reports %+v", name, failing)
		}
		if mailboxes[name].Count("schedule") > 0 {
			t.Errorf("%s has sent an alarm about a schedule", name)
		}
		t.Log(mailboxes[name])
	}
}

func antedateSchedules(a *e2e.Agents, name string, by time.Duration) {
	file := schedule.File(filepath.Join(a.LoadConfig(a.Node(name).ConfigFile()).StateDir, "schedules.json"))
	states, err := file.Load()
	if len(states) == 0 {
		a.Fatalf("%s has no schedule: %v", file, err)
	}
	for name, s := range states {
		s.Slot = s.Slot.Add(-by)
		states[name] = s
	}
	a.Check(file.Save(states))
}
