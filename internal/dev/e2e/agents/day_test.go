package agents_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/schedules"
)

// TestDayOfSchedules runs a day of the shipped schedules in twelve minutes. No agent may report a
// finding or send a notification.
func TestDayOfSchedules(t *testing.T) {
	tier.Need(t, tier.Soak)
	f := e2e.NewLoneFixture(t, lab.Options{Managers: 3, Workers: 1, Autolock: true})
	f.Populate("m1")
	a := f.Agents()
	// The agents start with earlier results of `swarmdr backup` and `swarmdr drill`.
	text := hurried(time.Now()) + "drill: {identity_file: " + f.Identity() + "}\nretention: {last: 4, hourly: 24, daily: 7}\n"
	calls := map[string]*e2e.Mailbox{}
	for _, name := range f.Managers() {
		a.ConfigureOne(name, text)
		calls[name] = f.Notified(name)
	}
	for _, name := range f.Managers() {
		f.On(name, "backup", "--mode", "hot")
	}
	f.On("m1", "drill")
	a.StartAgent(f.Managers()...)
	for _, name := range f.Managers() {
		a.ReportOf(name, "nothing to complain of", func(r health.Report) bool { return len(complaints(r)) == 0 })
	}

	found := map[string]string{}
	for end := time.Now().Add(12 * time.Minute); time.Now().Before(end); time.Sleep(time.Second) {
		for _, name := range f.Managers() {
			r := a.Report(name)
			for _, complaint := range complaints(r) {
				if key := complaint.Code + " on " + name; found[key] == "" {
					found[key] = r.At.Format("15:04:05 ") + complaint.Text
					t.Logf("%s: %s\n%+v", key, found[key], r.Quorum)
				}
			}
		}
	}
	for what, first := range found {
		t.Errorf("%s: %s", what, first)
	}
	for name, m := range calls {
		if m.String() != "" {
			t.Errorf("%s called:\n%s", name, m)
		}
		wantAllRan(a, name)
	}
}

// hurried returns the shipped schedules, accelerated. The quarter-hourly schedules run every minute.
// The daily and weekly schedules run once, two minutes apart.
func hurried(now time.Time) string {
	text := regexp.MustCompile(`(?m)^ +(jitter|catch_up):.*\n`).ReplaceAllString(schedules.Of(schedules.Names()...), "")
	text = strings.TrimPrefix(text, "schedules:\n")
	slot := now.UTC().Truncate(time.Minute).Add(time.Minute)
	return regexp.MustCompile(`cron: ".*"`).ReplaceAllStringFunc(text, func(cron string) string {
		if strings.Contains(cron, "*/15") {
			return `cron: "@every 1m"`
		}
		slot = slot.Add(2 * time.Minute)
		return slot.Format(`cron: "4 15 * * *"`)
	})
}

// complaints returns the findings of a report, except those caused by the test machine or by the
// election after the leader's cold backup.
func complaints(r health.Report) []quorum.Finding {
	return slices.DeleteFunc(slices.Clone(r.Quorum.Findings), func(f quorum.Finding) bool {
		election := f.Code == quorum.CodeNoLeader && f.Status == quorum.StatusWarning
		return f.Status == quorum.StatusOK || f.Code == quorum.CodeDisk || f.Code == quorum.CodeFsync || election
	})
}

func wantAllRan(a *e2e.Agents, name string) {
	a.Helper()
	r := a.ReportOf(name, "a run of each schedule", func(r health.Report) bool {
		for _, s := range r.Schedules {
			if s.Last == nil || s.Running {
				return false
			}
		}
		return true
	})
	for _, s := range r.Schedules {
		if s.Failures > 0 || s.Missed > 0 {
			a.Errorf("%s: %+v", name, s)
		}
	}
}
