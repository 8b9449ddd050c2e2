package setup

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/schedules"
)

func TestInheritedCrontab(t *testing.T) {
	edit := func(oldAndNew ...string) string { return strings.NewReplacer(oldAndNew...).Replace(schedules.Cron) }
	hourly := edit("25 */6", "25 *", "\n10 6", "\n#10 6")
	for name, c := range map[string]struct {
		old, jobsOf string
		comments    int
	}{
		"shipped":     {schedules.Cron, schedules.Cron, 0},
		"other times": {hourly, hourly, 0},
		"quotes":      {hourly + "@daily root swarmdr snapshot copy latest --to 'file:///off site'\n", hourly, 1},
		"condition":   {hourly + "@daily root test -e /run/idle && swarmdr backup --mode cold\n", hourly, 1},
		"drill":       {edit("#40 4", "40 4"), schedules.Cron, 1},
		"heartbeat":   {edit("--quiet\n", "--quiet && ping-monitor\n"), schedules.Cron, 1},
	} {
		old := strings.Replace(c.old, "MAILTO=root\n", "MAILTO=root\nMAILTO=ops@example.com\n", 1)
		text, comments := withCrontab(schedules.Cron, host.ParseCrontab(old))
		got, want := host.ParseCrontab(text), host.ParseCrontab(c.jobsOf).Jobs
		isLost := func(j kit.CronJob) bool { return !slices.Contains(got.Jobs, j) }
		if len(got.Jobs) != len(want) || slices.ContainsFunc(want, isLost) || len(want) < 4 {
			t.Errorf("%s: got the jobs %q, want %q", name, got.Jobs, want)
		}
		if got.MailTo != "ops@example.com" || comments != c.comments || got.Others != nil {
			t.Errorf("%s: got %d comments in\n%s", name, comments, text)
		}
	}
	if text, _ := withCrontab(schedules.Cron, kit.Crontab{}); !strings.Contains(text, `MAILTO=""`) {
		t.Errorf("a manager that has sent no mail gets\n%s", text)
	}
}

func TestCronFileHasTheChosenSchedules(t *testing.T) {
	m := newFakeSwarm(t, 1)[0]
	o := m.withStore()
	o.NoAgent = true
	for _, c := range []struct{ flag, want string }{
		{"", "backup --mode hot,volume backup,snapshot verify,snapshot expire,status"},
		{"cold verify expire", "backup --mode cold,volume backup,snapshot verify,snapshot expire,status"},
		{"", "backup --mode cold,volume backup,snapshot verify,snapshot expire,status"},
		{"hot verify volumes", "backup --mode hot,volume backup,snapshot verify,status"},
	} {
		o.Answers.Schedules = strings.Fields(c.flag)
		text, err := os.ReadFile(m.mustSetUp(o).Cron.File)
		require.NoError(t, err)
		got := host.ParseCrontab(string(text)).Jobs
		if !slices.EqualFunc(got, strings.Split(c.want, ","), func(j kit.CronJob, want string) bool { return startsWith(want)(j) }) {
			t.Errorf("with the schedules %q: got %q, want %s", c.flag, got, c.want)
		}
	}
}

func TestSchedulesMustMatchTheInstalledCronFile(t *testing.T) {
	installed := host.ParseCrontab(withSchedules(schedules.Cron, []string{"hot", "drill"}))
	for flag, isRefused := range map[string]bool{"": false, "drill hot": false, "hot drill volumes": false, "hot": true, "hot drill cold": true} {
		err := checkCrontab(&installed, strings.Fields(flag))
		if _, isUsage := errors.AsType[host.UsageError](err); isUsage != isRefused {
			t.Errorf("%q: got %v", flag, err)
		}
	}
}

func TestNotesForCron(t *testing.T) {
	m := newFakeSwarm(t, 1)[0]
	require.WriteFile(t, m.path("usr/sbin/crond"), "")
	o := m.withStore()
	o.NoAgent = true
	o.Answers.NotifyURLs = []byte("ntfy://ntfy.example.com/swarm\n")
	result := m.mustSetUp(o)

	notes := strings.Join(slices.Concat(result.Warnings, result.Cron.Lacks), "\n")
	for _, want := range []string{"only an agent sends", "systemctl restart crond", "| sendmail"} {
		if !strings.Contains(notes, want) {
			t.Errorf("the notes lack %q:\n%s", want, notes)
		}
	}
}
