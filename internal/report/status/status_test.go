package status_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/report/status"
	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

func healthy() health.Report {
	now := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	return health.Report{
		At: now, SnapshotsAt: now,
		Quorum: health.Quorum{Sentence: "you can lose 1 more manager (3 managers, 3 reachable, 2 needed)", Managers: []health.Member{
			{NodeID: "a", Hostname: "m1", Reach: "reachable", Leader: true, Self: true},
			{NodeID: "b", Hostname: "m2", Reach: "reachable"},
			{NodeID: "c", Hostname: "m3", Reach: "reachable"},
		}},
		Snapshots: []health.Snapshot{
			{NodeID: "a", Hostname: "m1", At: now.Add(-9 * time.Minute), Mode: "hot", Proof: "proven"},
			{NodeID: "b", Hostname: "m2", At: now.Add(-time.Minute), Mode: "hot", Proof: "proven"},
		},
		Drill:     &health.Drill{At: now.Add(-72 * time.Hour), OK: true, Recovery: 2100 * time.Millisecond},
		Schedules: []health.Schedule{{Name: "expire", Next: now.Add(18 * time.Hour)}, {Name: "hot", Next: now.Add(6 * time.Minute)}},
	}
}

func TestProblems(t *testing.T) {
	for want, spoil := range map[string]func(r *health.Report, agent *bool){
		"runbook agent-down":       func(_ *health.Report, agent *bool) { *agent = false },
		"cannot be read: 403":      func(r *health.Report, _ *bool) { r.SnapshotsError = "403" },
		"No backup has succeeded":  func(r *health.Report, _ *bool) { r.Snapshots = nil },
		"2 snapshots are waiting":  func(r *health.Report, _ *bool) { r.Spool = &health.Spool{Snapshots: 2} },
		"snapshot of m1 is bad":    func(r *health.Report, _ *bool) { r.Snapshots[0].Proof = "bad" },
		"drill failed: no network": func(r *health.Report, _ *bool) { r.Drill.OK, r.Drill.Error = false, "no network" },
	} {
		r, agent := healthy(), true
		spoil(&r, &agent)
		s := status.Summarize(r, agent, true)
		if got := s.Text(terminal.Screen{}); s.Status != quorum.StatusWarning || !strings.Contains(got, want) || strings.Contains(got, "No problems") {
			t.Errorf("%s, want a warning and %q:\n%s", s.Status, want, got)
		}
	}
}

// The manager still works, so the cause is only a warning.
func TestDiagnosedWarningIsSaidOnce(t *testing.T) {
	r := healthy()
	r.Local.Hostname = "m1"
	r.Quorum.Findings = []quorum.Finding{
		{Code: quorum.CodeDynamic, Status: quorum.StatusWarning, Subject: "m1", Text: "m1 no longer has its address", Runbook: "new-addresses"},
	}
	r.Quorum.Causes = []cause.Cause{{Status: quorum.StatusWarning, Text: "The address is gone.", Runbook: "new-addresses"}}
	got := status.Summarize(r, true, true).Text(terminal.Screen{})
	if strings.Count(got, "warning") != 1 || strings.Count(got, "runbook new-addresses") != 1 {
		t.Errorf("want one warning and one runbook:\n%s", got)
	}
}

func TestHeldServiceIsAProblem(t *testing.T) {
	db := workload.Service{ID: "s", Name: "db"}
	missing := []workload.Home{{NodeID: "n9", Hostname: "w9", Data: []workload.Data{{Kind: workload.Volume, Source: "rows"}}}}
	workload.Guard{Hold: workload.Hold{NodeLabel: workload.DataLabelPrefix + "s", Missing: missing}}.Apply(&db)
	r, model := healthy(), workload.New(workload.Swarm{Services: []workload.Service{db}})
	noNodes := func(context.Context, *host.Host, *inventory.Inventory) ([]health.NodeReport, error) { return nil, nil }
	r.Data = health.ReadDataBackups(t.Context(), nil, "", model, noNodes)
	s := status.Summarize(r, true, true)
	s.Services = new(model.Summary())
	got := s.Text(terminal.Screen{})
	for _, want := range []string{"1 is held: db", "warning    Service db is held.", "volume rows on w9", "`swarmdr services release db --on NODE`"} {
		if s.Status != quorum.StatusWarning || !strings.Contains(got, want) {
			t.Errorf("status %s, want a warning and %q in\n%s", s.Status, want, got)
		}
	}
}

// Services have a row. Their other risks do not change the status.
func TestServices(t *testing.T) {
	const qualified = "No problems found with the managers or the backups. Check the services below.\n"
	for _, c := range []struct {
		risks        map[string][]string
		err, row, ok string
	}{
		{map[string][]string{workload.SingleNode: {"a"}}, "", "12 services", "No problems found.\n"},
		{
			map[string][]string{workload.NotRunning: {"x"}, workload.DataNotPinned: {"a", "b"}}, "",
			"12 services; 1 is not running all its tasks: x; 2 can move without their data: a and b; see `swarmdr services`", qualified,
		},
		{nil, "timeout", "unknown: timeout", qualified},
	} {
		s := status.Summarize(healthy(), true, true)
		s.Services, s.ServicesError = &workload.Summary{Total: 12, Risks: c.risks}, c.err
		if got := s.Text(terminal.Screen{}); !strings.Contains(got, "\nServices   "+c.row+"\n") || !strings.HasPrefix(got, "ok         "+c.ok) {
			t.Errorf("want %q and %q in\n%s", c.row, c.ok, got)
		}
	}
}

func TestFitsTheScreen(t *testing.T) {
	r := healthy()
	r.Quorum.Managers[1].Hostname = "manager-2.example.net\x1b[2J"
	for range 30 {
		r.Quorum.Findings = append(r.Quorum.Findings, quorum.Finding{Status: quorum.StatusCritical, Text: "m1 has 1.2 GB of disk left"})
	}
	for _, columns := range []int{42, 80} {
		text := status.Summarize(r, true, true).Text(terminal.Screen{Columns: columns})
		for i, line := range strings.Split(text, "\n") {
			if len(line) > columns || i >= 24 || strings.Contains(line, "\x1b") {
				t.Fatalf("line %d does not fit %d columns:\n%s", i+1, columns, text)
			}
		}
	}
}

func TestUnsavedKeyAndOutsideDrill(t *testing.T) {
	now := time.Now()
	r := health.Report{At: now, Drill: &health.Drill{At: now, OK: true, Host: "laptop", Took: time.Second}}
	r.Quorum.Findings = []quorum.Finding{{Code: quorum.CodeNoEscrow, Status: quorum.StatusOK}}
	s := status.Summarize(r, true, true)
	if s.Status != quorum.StatusWarning || r.Quorum.Findings[0].Status != quorum.StatusOK {
		t.Errorf("the status is %s, and the finding of the quorum %s", s.Status, r.Quorum.Findings[0].Status)
	}
	if text := s.Text(terminal.Screen{}); !strings.Contains(text, "0 s ago on laptop, recovered in 1.0 s") {
		t.Error(text)
	}
}

func TestConfigWarnings(t *testing.T) {
	s := status.Summarize(healthy(), true, true)
	s.ConfigWarnings = slices.Repeat([]config.Problem{{File: "c.yaml", Line: 2, Field: "host", Text: "It is odd."}}, 5)
	want := "ok         No problems found, apart from the configuration.\n\n" +
		strings.Repeat("Config     c.yaml:2: host: It is odd.\n", 3) + "           and 2 more in `swarmdr config check`\n"
	if got := s.Text(terminal.Screen{}); !strings.HasPrefix(got, want) {
		t.Errorf("got\n%s", got)
	}
}

func TestOKExplainsUnprotectedServices(t *testing.T) {
	for want, verdict := range map[string]health.Protection{
		"db: no snapshot of the swarm has it yet": {Service: "db", State: health.Protected, Created: healthy().At},
		"db: its image is excluded":               {Service: "db", State: health.Excluded, Reason: "its image is excluded"},
	} {
		r := healthy()
		r.Data = &health.DataBackups{Protection: []health.Protection{verdict}}
		got := status.Summarize(r, true, true).Text(terminal.Screen{})
		if !strings.HasPrefix(got, "ok") || !strings.Contains(got, "0 of 1") || !strings.Contains(got, want) {
			t.Errorf("want ok, and the reason %q:\n%s", want, got)
		}
	}
}
