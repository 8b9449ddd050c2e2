package setup

import (
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/schedules"
)

func TestInheritedCrontab(t *testing.T) {
	shipped := host.ParseCronJobs(schedules.Cron)
	changed := append(slices.Clone(shipped), kit.CronJob{Times: "@weekly", Command: "drill --services"})
	changed[1].Times = "25 * * * *"
	for name, c := range map[string]struct{ jobs, want []kit.CronJob }{
		"shipped":   {shipped, shipped},
		"changed":   {changed, changed},
		"cut short": {append(slices.Clone(changed), kit.CronJob{Times: "@daily", Command: "backup --unlock-key-command 'pass"}), shipped},
	} {
		text := withCrontab(schedules.Cron, kit.Crontab{MailTo: "ops@example.com", Jobs: c.jobs})
		if !slices.Equal(host.ParseCronJobs(text), c.want) || !strings.Contains(text, "\nMAILTO=ops@example.com\nSWARMDR_CONFIG=") || strings.Contains(text, "0%") {
			t.Errorf("%s:\n%s", name, text)
		}
	}
	if text := withCrontab(schedules.Cron, kit.Crontab{Jobs: shipped}); !strings.Contains(text, `MAILTO=""`) {
		t.Errorf("a manager that has sent no mail gets\n%s", text)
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
