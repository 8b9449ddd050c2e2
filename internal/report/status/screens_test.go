package status_test

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/scenario"
	"github.com/swarmdr/swarmdr/internal/report/status"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// recorded judges a report again that `swarmdr status -o json` has printed in a lab with three managers, a worker and MinIO.
// The fields for the parts of its findings were added by hand.
func recorded(t *testing.T, name string, changes ...func(*status.Summary)) status.Summary {
	t.Helper()
	data, err := os.ReadFile("testdata/reports/" + name + ".json")
	require.NoError(t, err)
	var old status.Summary
	require.NoError(t, json.Unmarshal(data, &old))
	old.Quorum.Causes = old.Causes
	for _, change := range changes {
		change(&old)
	}
	s := status.Summarize(old.Report, old.Agent, len(old.Schedules) > 0)
	s.Services, s.ServicesError = old.Services, old.ServicesError
	return s
}

// growTo300 derives a large swarm, by copies of one service.
func growTo300(service string) func(*status.Summary) {
	return func(s *status.Summary) {
		d := s.Data
		verdict := d.Protection[slices.IndexFunc(d.Protection, func(p health.Protection) bool { return p.Service == service })]
		backup := d.Services[slices.IndexFunc(d.Services, func(b health.DataBackup) bool { return b.Service == service })]
		for i := 1; len(d.Protection) < 300; i++ {
			name := fmt.Sprintf("site%03d_app", i)
			backup.Remedies.Restore = backup.Remedies.Restore.MapWords(strings.NewReplacer(backup.Service, name).Replace)
			verdict.Service, backup.Service = name, name
			d.Protection = append(d.Protection, verdict)
			d.Services = append(d.Services, backup)
			s.Drill.Services = append(s.Drill.Services, health.ServiceDrill{Service: name, Result: health.Passed, At: s.Drill.At})
		}
		s.Services.Total = len(d.Protection)
	}
}

func threeDaysLater(s *status.Summary) {
	s.At = s.At.Add(72 * time.Hour)
	s.Data.At = s.At
}

func addPartition(s *status.Summary) {
	s.Partition = &replacement.Partition{Newest: replacement.Commit{Written: s.At}}
	s.Partition.Since = s.At.Add(-time.Minute)
}

func TestScreens(t *testing.T) {
	screens := map[string]status.Summary{
		"300-services":         recorded(t, "healthy", growTo300("shop_db")),
		"300-services-overdue": recorded(t, "healthy", growTo300("shop_db"), threeDaysLater),
	}
	for _, name := range []string{
		"before-setup", "first-manager", "healthy", "new-service", "dead-manager", "lost-worker", "lost-quorum", "absent-store", "suspect-backup",
	} {
		screens[name] = recorded(t, name)
	}
	screens["cut-off"] = recorded(t, "lost-quorum", addPartition)
	for name, s := range screens {
		text := s.Text(terminal.Screen{Columns: 100})
		scenario.Golden(t, "testdata/screens/"+name+".txt", text)
		if rows := strings.Count(text, "\n"); rows > 24 || !strings.HasPrefix(text, s.Status.String()) {
			t.Errorf("%s must begin with %s and fit into 24 rows. It has %d", name, s.Status, rows)
		}
		for _, columns := range []int{80, 120} {
			for line := range strings.SplitSeq(s.Text(terminal.Screen{Columns: columns}), "\n") {
				if len(line) > columns && !strings.HasPrefix(strings.TrimSpace(line), "swarmdr ") {
					t.Errorf("%s exceeds %d columns: %s", name, columns, line)
				}
			}
		}
	}
	scenario.Golden(t, "testdata/screens/dead-manager-verbose.txt", screens["dead-manager"].VerboseText(terminal.Screen{Columns: 100}))
}

func TestVerboseHasEveryService(t *testing.T) {
	s := recorded(t, "suspect-backup", growTo300("shop_db"))
	if text := s.Text(terminal.Screen{Columns: 100}); strings.Count(text, "\n") > 26 || !strings.Contains(text, "--verbose") {
		t.Errorf("300 suspect backups are shown as\n%s", text)
	}
	text := s.VerboseText(terminal.Screen{})
	for _, name := range health.ServicesIn(s.Protection, health.Unprotected) {
		if !strings.Contains(text, "volume restore "+name) || !strings.Contains(text, "last backup of "+name) {
			t.Errorf("--verbose lacks %s", name)
		}
	}
}

// No cause hides another risk, and the first line has the worst severity.
func TestEveryRiskIsShown(t *testing.T) {
	for _, name := range []string{"before-setup", "dead-manager", "lost-quorum", "absent-store"} {
		codes := []string{
			quorum.CodeLocked, quorum.CodeCertificate, quorum.CodeBackup, quorum.CodeNoEscrow, quorum.CodeDataStale, quorum.CodeDataSuspect, quorum.CodeAgent,
		}
		s := recorded(t, name, func(s *status.Summary) {
			all := quorum.Findings(s.Quorum.Findings)
			for _, code := range codes {
				all.Add(quorum.StatusWarning, code, "m9", "m9 has %s", code)
			}
			all.Add(quorum.StatusCritical, quorum.CodeClock, "m9", "m9 has a wrong clock")
			s.Quorum.Findings = all
		})
		text := s.Text(terminal.Screen{})
		for _, code := range codes {
			if strings.Count(text, "m9 has "+code) != 1 || !strings.HasPrefix(text, "critical") {
				t.Errorf("%s must be critical, and show %s once:\n%s", name, code, text)
			}
		}
	}
}

func TestManagerThatIsDownDoesNotSpeakForTheOthers(t *testing.T) {
	for others, want := range map[quorum.Reach]string{quorum.Unreachable: "cannot reach a quorum", quorum.Reachable: "has lost its address"} {
		isMoved := others == quorum.Reachable
		v := quorum.Judge(quorum.View{Self: "m1", LeaderKnown: isMoved, Voters: []quorum.Voter{
			{ID: "m1", Reach: quorum.Unreachable, Facts: &quorum.Facts{Moved: isMoved, Locked: !isMoved}},
			{ID: "m2", Reach: others},
			{ID: "m3", Reach: others},
		}})
		q := health.Quorum{Sentence: v.Sentence(), Voters: v.Voters, Majority: v.Majority, Findings: v.Findings}
		for _, m := range v.View.Voters {
			q.Managers = append(q.Managers, health.Member{Hostname: m.ID, Reach: m.Reach.String(), Self: m.ID == "m1"})
		}
		text := status.Summarize(health.Report{Quorum: q}, true, true).Text(terminal.Screen{})
		if !strings.HasPrefix(text, "critical   This manager ") || !strings.Contains(text, want) {
			t.Errorf("want a verdict about this manager, and %q:\n%s", want, text)
		}
	}
}

// An unlock does not return before there is a quorum.
func TestUnlockIsAdvisedOnlyIfItCanFinish(t *testing.T) {
	locked := health.Member{Reach: "unreachable", Local: &health.Local{State: "locked"}}
	stopped := health.Member{Reach: "unreachable", Local: &health.Local{Condition: quorum.Condition{Dockerd: reach.DockerdDown}}}
	for want, other := range map[string]health.Member{
		"On m1, run `swarmdr key unlock`":          {Reach: "reachable"},
		"`swarmdr runbook locked-after-reboot`":    locked,
		"first. Run `swarmdr status` on m2 and m3": stopped,
	} {
		q := health.Quorum{Voters: 3, Majority: 2, Managers: []health.Member{locked, other, other}}
		for i := range q.Managers {
			q.Managers[i].Hostname = fmt.Sprint("m", i+1)
		}
		q.Managers[0].Self = true
		(*quorum.Findings)(&q.Findings).Add(quorum.StatusWarning, quorum.CodeLocked, "m1", "m1 is locked")
		if text := status.Summarize(health.Report{Quorum: q}, true, true).Text(terminal.Screen{}); !strings.Contains(text, want) {
			t.Errorf("want %q:\n%s", want, text)
		}
	}
}
