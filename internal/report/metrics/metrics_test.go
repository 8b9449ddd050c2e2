package metrics_test

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/report/metrics"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

var rewrite = flag.Bool("rewrite", false, "rewrite docs/metrics.md from the code")

const noted = "swarmdr-canary"

// full returns a report without unknown values. Texts that must never become a label are marked.
func full() *health.Report {
	at := time.Unix(1_800_000_000, 0)
	local := health.Local{
		At: at, Version: "1.0", NodeID: "id1", Hostname: "m1", ClusterID: "c1", Engine: "28.5.2", State: "active",
		StateError: noted, Autolock: true, KeyOpens: true, KeyError: noted, Term: 3, Index: 120, Commit: 118,
		LogBytes: 4096, Condition: quorum.Condition{DiskFree: 10, DiskSize: 100, DiskError: noted}, Fsync: 3 * time.Millisecond, FsyncMin: time.Millisecond, Key: quorum.KeyOpens, Escrow: quorum.EscrowNone, CertificateNotAfter: at.Add(time.Hour),
		RootNotAfter: at.Add(2 * time.Hour), Tasks: 2, Drained: true, Held: &quorum.Hold{Token: noted, From: noted, Since: at},
		Shipping: &health.Shipping{Every: time.Second, Stores: []health.ShippingStore{{URL: noted, Active: true}, {Unshipped: time.Minute, Error: noted}}},
		Peers:    map[string]health.Peer{"id2": {Reach: "reachable", Error: noted}, "id3": {Reach: "unreachable"}, "id4": {Reach: "unknown"}},
	}
	return &health.Report{
		At: at, Version: "1.0", Local: local,
		Quorum: health.Quorum{
			Status: "warning", Sentence: noted, Source: "api", Voters: 3, Reachable: 2, Majority: 2, HasQuorum: true, Why: noted,
			Findings: []quorum.Finding{{Code: "even-voters", Status: quorum.StatusWarning, Subject: "m1", Text: noted, Runbook: noted}},
			Managers: []health.Member{
				{NodeID: "id1", Hostname: "m1", Addr: noted, Zone: "a", Reach: "reachable", Leader: true, Self: true},
				{NodeID: "id2", Hostname: "m2", Zone: "b", Reach: "reachable", Local: &local, Skew: -2 * time.Second, CertificateNotAfter: at},
				{NodeID: "id3", Hostname: "m2", Reach: "unreachable", AgentError: noted},
			},
		},
		Autopilot: &membership.Status{Next: noted, Members: []membership.Member{{Role: membership.RoleSpare, State: noted}}},
		Lease:     &health.Lease{Owner: noted, Purpose: noted, Expires: at.Add(time.Minute)},
		Schedules: []health.Schedule{
			{
				Name: "nightly", Command: "backup --all " + noted, Every: 24 * time.Hour, Next: at, LastSuccess: at, Failures: 1, Successes: 7, Failed: 2,
				Last: &health.Run{Begin: at, Took: time.Minute, Exit: 1, Error: noted, Skipped: noted},
			},
			{Name: "verify", Command: "snapshot verify --all", Every: time.Hour, Missed: 3, Running: true},
			{Name: "odd", Command: noted},
		},
		Snapshots: []health.Snapshot{
			{Name: noted, Hostname: "m1", NodeID: "id1", At: at, Mode: "cold", Bytes: 50, Proof: "proven", DownMS: 1500},
			{Hostname: "m1", NodeID: "id1", At: at.Add(-time.Hour), Mode: "cold", Bytes: 40, Proof: "bad"},
			{Hostname: "m1", NodeID: "id1", At: at, Mode: "hot", Proof: "bad"},
		},
		SnapshotsAt: at, SnapshotsError: noted, Spool: &health.Spool{Snapshots: 2, Bytes: 80},
		Drill:   &health.Drill{At: at, Host: "laptop", Snapshot: noted, Took: time.Minute, OK: true, Error: noted, Recovery: 9 * time.Second, Phases: []health.DrillPhase{{Name: "revive", Took: 2 * time.Second}}},
		Changes: []health.Change{{Text: noted}},
		Data: &health.DataBackups{Error: noted, Protection: []health.Protection{{Service: "db", State: health.Unprotected, Reason: noted}}, Services: []health.DataBackup{
			{Service: "db", NodeID: "id1", Hostname: "m1", Requested: true, At: at, Problem: noted, Missing: []workload.Data{{Source: noted}}},
			{Service: "cache", NodeID: "id1", Hostname: "m1", Excluded: []workload.Data{{Source: noted}}},
		}},
	}
}

func scrape(t *testing.T, r *health.Report) string {
	t.Helper()
	w := httptest.NewRecorder()
	metrics.Handler(func() *health.Report { return r }).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	body, err := io.ReadAll(w.Result().Body)
	if err != nil || w.Code != 200 {
		t.Fatalf("scrape: %d, %v: %s", w.Code, err, body)
	}
	return string(body)
}

func wantLines(t *testing.T, text string, lines ...string) {
	t.Helper()
	for _, line := range lines {
		if !strings.Contains(text, "\n"+line+"\n") {
			t.Errorf("no line %s", line)
		}
	}
}

func TestAReportInFull(t *testing.T) {
	text := scrape(t, full())
	wantLines(t, text,
		`swarmdr_quorum_status{status="warning"} 1`, `swarmdr_quorum_status{status="critical"} 0`,
		`swarmdr_quorum_margin 0`, `swarmdr_quorum_voters{reach="unreachable"} 1`, `swarmdr_quorum_voters{reach="unknown"} 0`,
		`swarmdr_finding{code="even-voters",severity="warning",subject="m1"} 1`,
		`swarmdr_manager_reachable{hostname="m2",node_id="id3"} 0`, `swarmdr_manager_leader{hostname="m1",node_id="id1"} 1`,
		`swarmdr_manager_agent_up{hostname="m2",node_id="id3"} 0`, `swarmdr_manager_agent_up{hostname="m1",node_id="id1"} 1`,
		`swarmdr_peer_reachable{node_id="id3"} 0`, `swarmdr_engine_state{state="locked"} 0`, `swarmdr_engine_held 1`, `swarmdr_engine_held_timestamp_seconds 1.8e+09`, `swarmdr_raft_fsync_seconds{write="slowest"} 0.003`, `swarmdr_unlock_key_opens 1`, `swarmdr_unlock_key_escrowed 0`,
		`swarmdr_manager_clock_skew_seconds{hostname="m2",node_id="id2"} -2`,
		`swarmdr_certificate_expiry_timestamp_seconds{certificate="root"} 1.8000072e+09`,
		`swarmdr_backup_last_success_timestamp_seconds{schedule="nightly"} 1.8e+09`,
		`swarmdr_schedule_last_success_timestamp_seconds{command="snapshot verify",schedule="verify"} 0`,
		`swarmdr_schedule_expected_interval_seconds{command="backup",schedule="nightly"} 86400`,
		`swarmdr_schedule_runs_total{command="backup",result="failure",schedule="nightly"} 2`,
		`swarmdr_schedule_running{command="other",schedule="odd"} 0`, `swarmdr_schedule_last_exit_code{command="backup",schedule="nightly"} 1`,
		`swarmdr_snapshot_bytes{hostname="m1",mode="cold",node_id="id1"} 50`,
		`swarmdr_snapshot_proven{hostname="m1",mode="hot",node_id="id1"} 0`, `swarmdr_store_readable 0`, `swarmdr_spool_snapshots 2`,
		`swarmdr_shipping_unshipped_seconds{store="0"} 0`, `swarmdr_shipping_unshipped_seconds{store="1"} 60`, `swarmdr_shipping_active{store="0"} 1`,
		`swarmdr_data_backup_timestamp_seconds{hostname="m1",node_id="id1",service="db"} 1.8e+09`,
		`swarmdr_data_backup_missing_mounts{hostname="m1",node_id="id1",service="db"} 1`,
		`swarmdr_data_backup_excluded_mounts{hostname="m1",node_id="id1",service="cache"} 1`,
		`swarmdr_drill_succeeded 1`, `swarmdr_drill_recovery_seconds 9`, `swarmdr_drill_phase_seconds{phase="revive"} 2`, `swarmdr_lease_held 1`, `swarmdr_lease_expiry_timestamp_seconds 1.80000006e+09`,
	)
	if strings.Contains(text, noted) {
		t.Error("a text that must not be a label is exported")
	}
	if strings.Contains(text, `swarmdr_peer_reachable{node_id="id4"}`) {
		t.Error("a peer that could not be checked is exported")
	}
	if !strings.Contains(text, "process_resident_memory_bytes") {
		t.Error("nothing of the process")
	}
}

// After a failed drill, the timestamp and the recovery time of the last successful drill are still
// exported.
func TestFailedDrill(t *testing.T) {
	r := full()
	good := *r.Drill
	r.Drill = &health.Drill{At: good.At.Add(time.Hour), Took: time.Second, LastGood: &good}
	wantLines(t, scrape(t, r), `swarmdr_drill_succeeded 0`, `swarmdr_drill_duration_seconds 1`, `swarmdr_drill_timestamp_seconds 1.8000036e+09`,
		`swarmdr_drill_last_success_timestamp_seconds 1.8e+09`, `swarmdr_drill_recovery_seconds 9`)
}

func TestConventions(t *testing.T) {
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(metrics.New(full))
	families, err := registry.Gather()
	require.NoError(t, err)
	problems, err := promlint.NewWithMetricFamilies(families).Lint()
	require.NoError(t, err)
	for _, p := range problems {
		t.Errorf("%s: %s", p.Metric, p.Text)
	}
}

// A full report must yield every documented metric.
func TestEveryMetricIsExported(t *testing.T) {
	text, exported := scrape(t, full()), 0
	for _, line := range strings.Split(metrics.Document(), "\n") {
		name, found := strings.CutPrefix(line, "| `")
		if !found {
			continue
		}
		name, _, _ = strings.Cut(name, "`")
		if !strings.Contains(text, "\n"+name+" ") && !strings.Contains(text, "\n"+name+"{") {
			t.Errorf("%s is not exported", name)
		}
		exported++
	}
	if exported < 40 {
		t.Errorf("%d metrics", exported)
	}
}

// TestUnknownIsLeftOut covers a first check that has not finished, or that found nothing.
func TestUnknownIsLeftOut(t *testing.T) {
	if text := scrape(t, nil); strings.Contains(text, "swarmdr_") {
		t.Error("something is exported without a report")
	}
	text := scrape(t, &health.Report{Version: "1.0", Quorum: health.Quorum{Status: "unknown"}})
	wantLines(t, text, `swarmdr_quorum_status{status="unknown"} 1`)
	for _, line := range strings.Split(text, "\n") {
		name, _, _ := strings.Cut(line, "{")
		if strings.HasPrefix(line, "swarmdr_") && name != "swarmdr_build_info" && name != "swarmdr_quorum_status" && name != "swarmdr_quorum_source" {
			t.Errorf("exported although it is not known: %s", line)
		}
	}
}

func TestWithoutQuorum(t *testing.T) {
	r := full()
	r.Lease = nil
	r.Quorum.Status, r.Quorum.Source, r.Quorum.Reachable, r.Quorum.HasQuorum = "critical", "log", 1, false
	text := scrape(t, r)
	wantLines(t, text, `swarmdr_quorum_status{status="critical"} 1`, `swarmdr_quorum_source{source="log"} 1`,
		`swarmdr_quorum_margin -1`, `swarmdr_quorum_voters{reach="reachable"} 1`)
	for _, unknown := range []string{"swarmdr_manager_leader{", "swarmdr_lease_held "} {
		if strings.Contains(text, "\n"+unknown) {
			t.Errorf("%s is exported although only the API knows", unknown)
		}
	}
}

func TestAFullDiskHasNothingFree(t *testing.T) {
	r := full()
	r.Local.DiskFree = 0
	wantLines(t, scrape(t, r), `swarmdr_disk_free_bytes 0`)
}

func TestAnEngineThatIsNotHeld(t *testing.T) {
	r := full()
	r.Local.Held = nil
	text := scrape(t, r)
	wantLines(t, text, `swarmdr_engine_held 0`)
	if strings.Contains(text, "\nswarmdr_engine_held_timestamp_seconds ") {
		t.Error("a time is exported")
	}
}

// A report may contain data from untrusted nodes, which must neither fail a scrape nor flood
// Prometheus.
func TestHostileReport(t *testing.T) {
	r := full()
	for i := range 5000 {
		r.Quorum.Findings = append(r.Quorum.Findings, quorum.Finding{Code: fmt.Sprint("code-", i)})
		r.Local.Peers[fmt.Sprint(i)] = health.Peer{Reach: "reachable"}
	}
	r.Quorum.Managers = append(r.Quorum.Managers, r.Quorum.Managers[0],
		health.Member{NodeID: "\xff\xfe\n\"}", Hostname: strings.Repeat("ä", 5000), Reach: "reachable"})
	r.Schedules = append(r.Schedules, r.Schedules...)
	text := scrape(t, r)
	if n := strings.Count(text, "\nswarmdr_finding{"); n != 128 {
		t.Errorf("%d findings", n)
	}
	if n := strings.Count(text, "\nswarmdr_peer_reachable{"); n != 128 {
		t.Errorf("%d peers", n)
	}
	for _, line := range strings.Split(text, "\n") {
		if len(line) > 300 {
			t.Errorf("a line of %d bytes", len(line))
		}
	}
	wantLines(t, text, `swarmdr_manager_reachable{hostname="`+strings.Repeat("ä", 32)+`",node_id="`+"\uFFFD"+`\n\"}"} 1`)
}

func TestText(t *testing.T) {
	for _, c := range []struct {
		text  func(*health.Report) ([]byte, error)
		agent bool
	}{{metrics.Text, true}, {metrics.TextWithoutAgent, false}} {
		data, err := c.text(full())
		require.NoError(t, err)
		wantLines(t, string(data), `swarmdr_quorum_margin 0`, `swarmdr_raft_term 3`, `# TYPE swarmdr_quorum_margin gauge`)
		for _, name := range []string{"swarmdr_schedule", "swarmdr_lease", "swarmdr_drill", "swarmdr_backup"} {
			if strings.Contains(string(data), "\n"+name) != c.agent {
				t.Errorf("%s is exported with an agent alone", name)
			}
		}
	}
}

func TestDocument(t *testing.T) {
	const path = "../../../docs/metrics.md"
	if *rewrite {
		require.NoError(t, os.WriteFile(path, []byte(metrics.Document()), 0o644))
	}
	got, err := os.ReadFile(path)
	if err != nil || string(got) != metrics.Document() {
		t.Errorf("%s is out of date (%v): go test ./internal/report/metrics -rewrite", path, err)
	}
}
