package notify

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/scenario"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// recorded returns a report from a lab with three managers and a worker. m1 is the agent that sends.
func recorded(t *testing.T, name string) *health.Report {
	t.Helper()
	data, err := os.ReadFile("../status/testdata/reports/" + name + ".json")
	require.NoError(t, err)
	r := &health.Report{}
	require.NoError(t, json.Unmarshal(data, r))
	for i := range r.Quorum.Managers {
		r.Quorum.Managers[i].Local = nil
	}
	return r
}

// alarmsOf returns the messages of an agent whose report stays the same for a time.
func alarmsOf(t *testing.T, r *health.Report, d time.Duration) string {
	t.Helper()
	var texts []string
	s := State{}.clone()
	for end := r.At.Add(d); !r.At.After(end); r.At = r.At.Add(time.Minute) {
		for _, e := range s.change(r, Options{}.wants) {
			if strings.Count(e.Text, ", run: sudo ") != 1 {
				t.Errorf("want one command in\n%s", e.Text)
			}
			texts = append(texts, e.Text+"\n")
		}
	}
	return strings.Join(texts, "\n")
}

func TestAlarms(t *testing.T) {
	for _, name := range []string{"first-manager", "dead-manager", "lost-worker", "lost-quorum", "absent-store", "suspect-backup"} {
		scenario.Golden(t, "testdata/screens/"+name+".txt", alarmsOf(t, recorded(t, name), warningDelay))
	}
	if got := alarmsOf(t, recorded(t, "new-service"), healingDelay-time.Minute); got != "" {
		t.Errorf("a new service causes an early alarm:\n%s", got)
	}
	scenario.Golden(t, "testdata/screens/new-service-overdue.txt", alarmsOf(t, recorded(t, "new-service"), healingDelay))

	derived := recorded(t, "healthy")
	derived.Schedules = []health.Schedule{
		{Name: "hot", Command: "backup --mode hot", Failures: 4, LastSuccess: derived.At.Add(-time.Hour), Last: &health.Run{Exit: 6, Error: "store s3://backups/swarm: access denied"}},
		{Name: "volumes", Command: "volume backup", Every: 6 * time.Hour, Missed: 1, LastSuccess: derived.At.Add(-7 * time.Hour)},
	}
	scenario.Golden(t, "testdata/screens/schedules.txt", alarmsOf(t, derived, warningDelay))
}

func TestEveryAlarmNamesAHostOrService(t *testing.T) {
	r := recorded(t, "dead-manager")
	r.Quorum.Managers = append(r.Quorum.Managers, health.Member{Hostname: "m4", Reach: "unknown"})
	for _, code := range append(quorum.Codes(), quorum.CodeStore, quorum.CodeSpooled, quorum.CodeDrillFailed, quorum.CodeDataNode) {
		r.Quorum.Findings = []quorum.Finding{{Code: code, Status: quorum.StatusCritical, Text: "it is broken"}}
		for _, f := range findings(r) {
			lines := f.describe(r)
			if problem := strings.Join(lines[:len(lines)-1], " "); !slices.ContainsFunc([]string{"m1", "m2", "m4", "shop_db"}, isNamedIn(problem)) {
				t.Errorf("%s: %q", code, lines)
			}
		}
	}
}

func TestCommandOfAnAlarm(t *testing.T) {
	r := &health.Report{Local: health.Local{Hostname: "m1"}}
	run := func(command string) remedy.Remedy { return remedy.Run(remedy.Cmd(command).On("m2")) }
	_, caution := remedy.FromRecord("empty. Do not run `docker swarm init`")
	for _, c := range []struct {
		code  string
		steps remedy.Remedy
		want  string
	}{
		{quorum.CodeDisabled, run("systemctl enable swarmdr"), "broken\nOn m2, run: sudo systemctl enable swarmdr"},
		{quorum.CodeNoKit, run("swarmdr setup --kit FILE"), "broken\nOn m1, run: sudo swarmdr status"},
		{quorum.CodeDataSuspect, run("docker swarm leave"), "broken\nOn m1, run: sudo swarmdr status"},
		{quorum.CodeCause, run("swarmdr status").And(caution), "broken. Do not run `docker swarm init`\nOn m2, run: sudo swarmdr status"},
	} {
		f := new(quorum.Findings).Add(quorum.StatusOK, c.code, "m2", "broken").Fix(c.steps)
		if got := strings.Join(findingOf(*f).describe(r), "\n"); got != c.want {
			t.Errorf("got\n%s\nwant\n%s", got, c.want)
		}
	}
}
