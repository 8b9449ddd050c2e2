package metrics_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// staleCase has the series of a manager in trouble and of a healthy one, each as
// NAME{LABELS} VALUE without the prefix swarmdr_.
type staleCase struct {
	alert, bad, good string
	// lasting means that the alert keeps firing if the bad report is the outdated one.
	lasting bool
}

func staleCases() []staleCase {
	finding := func(code string) string { return `finding{code="` + code + `",severity="warning"} 1` }
	age := func(metric, command string) (bad, good string) {
		both := metric + `{command="` + command + `"} 1;schedule_expected_interval_seconds{command="` + command + `"} 60`
		return both, both
	}
	backup, sameBackup := age("backup_last_success_timestamp_seconds", "backup")
	drill, sameDrill := age("schedule_last_success_timestamp_seconds", "drill")
	const (
		lost, healthy = `quorum_status{status="critical"} 1`, `quorum_status{status="critical"} 0;manager_leader{} 1`
		root, exit    = `certificate_expiry_timestamp_seconds{certificate="root"} `, `schedule_last_exit_code{command="snapshot verify"} `
	)
	return []staleCase{
		{"QuorumLost", lost, healthy, false},
		{"QuorumUnknown", `quorum_status{status="unknown"} 1`, `quorum_status{status="unknown"} 0`, false},
		{"QuorumMarginZero", "quorum_margin{} 0;quorum_majority{} 2", "quorum_margin{} 1;quorum_majority{} 2", false},
		{"ManagerUnreachable", "manager_reachable{} 0", "manager_reachable{} 1", false},
		{"LeaderChanges", "quorum_leader_changes{} 9", "quorum_leader_changes{} 0", false},
		{"EvenVoters", "quorum_voters{} 4", "quorum_voters{} 5", false},
		{"BackupStale", backup, sameBackup, true},
		{"BackupVeryStale", backup, sameBackup, true},
		{"DrillStale", drill, sameDrill, true},
		{"NeverRan", "schedule_last_success_timestamp_seconds{} 0", "", true},
		{"ScheduleFailing", "schedule_consecutive_failures{} 1", "schedule_consecutive_failures{} 0", true},
		{"ScheduleMissed", "schedule_missed_slots{} 2", "schedule_missed_slots{} 0", true},
		{"ManagerWithoutSnapshot", "snapshot_timestamp_seconds{} -300000;manager_info{} 1", "snapshot_timestamp_seconds{} -300000", false},
		{"SnapshotBad", "snapshot_proven{} 0", "snapshot_proven{} 1", false},
		{"HistoryBroken", exit + "8", exit + "130", true},
		{"StoreUnreadable", "store_readable{} 0", "store_readable{} 1", false},
		{"SpoolNotEmpty", "spool_snapshots{} 1", "spool_snapshots{} 0", true},
		{"ShippingLate", `shipping_unshipped_seconds{store="0"} 99;shipping_interval_seconds{} 1`, "shipping_interval_seconds{} 1", false},
		{"ShipperAbsent", finding("shipping-late"), "shipping_interval_seconds{} 1", false},
		{"ShippingUnverified", finding("shipping-unverified"), "", false},
		{"SnapshotOutdated", finding("snapshot-outdated"), "", false},
		{"DataNotBackedUp", finding("data-backup-stale"), "", false},
		{"TimelineConflict", finding("timeline-conflict"), "", false},
		{"SwarmReplaced", finding("swarm-replaced"), "", true},
		{"LogBackwards", finding("log-backwards"), "", false},
		{"CertificateEnding", finding("certificate-ends"), "", false},
		{"ClockSkew", finding("clock-skew"), "", false},
		{"NotificationsFailing", finding("notify-fails"), "", false},
		{"Finding", finding("ghost"), "", false},
		{"DrillFailed", "drill_succeeded{} 0", "drill_succeeded{} 1", true},
		{"LeaseStuck", "lease_expiry_timestamp_seconds{} 1", "lease_expiry_timestamp_seconds{} 1e9", false},
		{"LeaseLong", "lease_held{} 1", "lease_held{} 0", false},
		{"AgentAbsent", "manager_agent_up{} 0", "manager_agent_up{} 1", false},
		{"EngineLocked", `engine_state{state="locked"} 1`, `engine_state{state="locked"} 0`, true},
		{"EngineHeld", "engine_held{} 1", "engine_held{} 0", true},
		{"UnlockKeyWrong", "unlock_key_opens{} 0", "unlock_key_opens{} 1", true},
		{"RootEnding", root + "1", root + "1e9", false},
		{"RootAlmostOver", root + "1", root + "1e9", false},
		{"DiskLow", "disk_free_bytes{} 1", "disk_free_bytes{} 1e12", true},
		{"DiskFull", "disk_free_bytes{} 1", "disk_free_bytes{} 1e12", true},
		{"FsyncSlow", `raft_fsync_seconds{write="fastest"} 2`, `raft_fsync_seconds{write="fastest"} 0`, true},
		{"FsyncVerySlow", `raft_fsync_seconds{write="slowest"} 2`, `raft_fsync_seconds{write="slowest"} 0`, true},
	}
}

type object = map[string]any

// staleTest is a test for promtool, with a swarm for each check. It simulates 27 hours, the longest
// that an alert waits, with one sample an hour.
type staleTest struct{ series, checks []object }

// manager adds the series of one manager. Its report is either current or frozen.
func (s *staleTest) manager(cluster, instance, series string, current bool) {
	labels := fmt.Sprintf(`{cluster=%q,job="swarmdr",instance=%q,`, cluster, instance)
	series += ";build_info{} 1;report_timestamp_seconds{} 0"
	if current {
		series += "+3600"
	}
	for one := range strings.SplitSeq(strings.TrimPrefix(series, ";"), ";") {
		name, values, _ := strings.Cut(one, "} ")
		name = strings.TrimSuffix(strings.Replace(name, "{", labels, 1), ",")
		s.series = append(s.series, object{"series": "swarmdr_" + name + "}", "values": values + "x28"})
	}
}

func (s *staleTest) want(cluster, alert string, fires bool) {
	samples := []object{}
	if fires {
		samples = append(samples, object{"labels": "{}", "value": 1})
	}
	expr := fmt.Sprintf(`max(ALERTS{cluster=%q,alertname="Swarmdr%s",alertstate="firing"})`, cluster, alert)
	s.checks = append(s.checks, object{"expr": expr, "eval_time": "27h", "exp_samples": samples})
}

func (s *staleTest) run(t *testing.T) {
	t.Helper()
	rules, err := filepath.Abs(rulesDir + "swarmdr.rules.yaml")
	require.NoError(t, err)
	data, err := yaml.Marshal(object{
		"rule_files": []string{rules}, "evaluation_interval": "1h", "group_eval_order": []string{"swarmdr-quorum", "swarmdr-backup", "swarmdr-manager"},
		"tests": []object{{"interval": "1h", "input_series": s.series, "promql_expr_test": s.checks}},
	})
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "stale.yaml")
	require.NoError(t, os.WriteFile(file, data, 0o600))
	promtool(t, "test", "rules", file)
}

// TestRulesWithStaleSeries checks each alert with an old textfile beside a current report,
// with a missing manager, and with nothing but an old textfile.
func TestRulesWithStaleSeries(t *testing.T) {
	tier.Need(t, tier.Quick)
	var s staleTest
	for _, c := range staleCases() {
		s.manager("stale good "+c.alert, "m1", c.bad, true)
		s.manager("stale good "+c.alert, "m2", c.good, false)
		s.want("stale good "+c.alert, c.alert, true)
		s.manager("stale bad "+c.alert, "m1", c.good, true)
		s.manager("stale bad "+c.alert, "m2", c.bad, false)
		s.want("stale bad "+c.alert, c.alert, c.lasting)
		s.manager("others missing "+c.alert, "m1", c.bad, true)
		s.want("others missing "+c.alert, c.alert, true)
		s.manager("all stale "+c.alert, "m1", c.bad, false)
		s.want("all stale "+c.alert, c.alert, true)
	}
	s.want("stale good QuorumLost", "ManagerCutOff", false)
	s.want("stale good QuorumLost", "ReportStale", true)
	s.run(t)

	others := []string{"ManagerCutOff", "ReportStale", "AgentDown"} // the last reads no report
	for _, r := range rules(t) {
		name := strings.TrimPrefix(r.Alert, "Swarmdr")
		if !slices.Contains(others, name) && !slices.ContainsFunc(staleCases(), func(c staleCase) bool { return c.alert == name }) {
			t.Errorf("%s is not tested with stale series", r.Alert)
		}
	}
}
