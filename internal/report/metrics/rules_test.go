package metrics_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/swarmdr/swarmdr/docs/runbooks"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/report/metrics"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

const rulesDir = "../../../schedules/prometheus/"

type rule struct {
	Alert, Expr string
	Labels      map[string]string
	Annotations struct {
		Summary, Description, Runbook string
		URL                           string `yaml:"runbook_url"`
	}
}

func rules(t *testing.T) []rule {
	t.Helper()
	data, err := os.ReadFile(rulesDir + "swarmdr.rules.yaml")
	require.NoError(t, err)
	var file struct{ Groups []struct{ Rules []rule } }
	require.NoError(t, yaml.Unmarshal(data, &file))
	var all []rule
	for _, g := range file.Groups {
		all = append(all, slices.DeleteFunc(g.Rules, func(r rule) bool { return r.Alert == "" })...)
	}
	if len(all) < 25 {
		t.Fatalf("%d rules", len(all))
	}
	return all
}

func promtool(t *testing.T, args ...string) {
	t.Helper()
	cmd := exec.Command(tier.Program(t, "promtool"), args...)
	cmd.Dir = rulesDir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

func TestRules(t *testing.T) {
	tier.Need(t, tier.Quick)
	promtool(t, "check", "rules", "--lint=all", "--lint-fatal", "swarmdr.rules.yaml")
	promtool(t, "test", "rules", "swarmdr.test.yaml", "swarmdr.days.test.yaml")
}

// Each alert must fire in a test.
func TestEveryAlertIsTested(t *testing.T) {
	files, err := filepath.Glob(rulesDir + "*.test.yaml")
	require.NoError(t, err)
	var tests []byte
	for _, file := range files {
		data, err := os.ReadFile(file)
		require.NoError(t, err)
		tests = append(tests, data...)
	}
	fires := regexp.MustCompile(`(?m)(labels: '\{alertname="(\w+)".*value: 1|alertname: (\w+)\n\s+exp_alerts:\n)`)
	var fired []string
	for _, m := range fires.FindAllStringSubmatch(string(tests), -1) {
		fired = append(fired, m[2]+m[3])
	}
	for _, r := range rules(t) {
		if !slices.Contains(fired, r.Alert) {
			t.Errorf("%s fires in no test", r.Alert)
		}
	}
}

func TestEveryAlertHasARunbook(t *testing.T) {
	for _, r := range rules(t) {
		a := r.Annotations
		if a.Summary == "" || a.Description == "" || r.Labels["severity"] == "" {
			t.Errorf("%s is not fully described", r.Alert)
		}
		if a.URL != "https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/"+a.Runbook+".md" {
			t.Errorf("%s: runbook_url %q, runbook %q", r.Alert, a.URL, a.Runbook)
		}
		if !slices.Contains(runbooks.Names(), a.Runbook) {
			t.Errorf("%s: no runbook %q", r.Alert, a.Runbook)
		}
	}
}

// wantOurs fails if expr uses a swarmdr metric that does not exist.
func wantOurs(t *testing.T, where, expr string) {
	t.Helper()
	known := metrics.Document()
	for _, name := range regexp.MustCompile(`\bswarmdr_\w+`).FindAllString(expr, -1) {
		if !strings.Contains(known, "`"+name+"`") {
			t.Errorf("%s: there is no metric %s", where, name)
		}
	}
}

func TestRulesNameOurMetrics(t *testing.T) {
	findings, err := os.ReadFile("../../../docs/findings.md") // a test of package quorum keeps it complete
	require.NoError(t, err)
	for _, r := range rules(t) {
		wantOurs(t, r.Alert, r.Expr)
		for _, code := range codes(r) {
			if !strings.Contains(string(findings), "| `"+code+"` |") {
				t.Errorf("%s: there is no finding %s", r.Alert, code)
			}
		}
	}
}

// codes returns the finding codes that a rule selects.
func codes(r rule) []string {
	var all []string
	for _, m := range regexp.MustCompile(`code=~?"([^"]+)"`).FindAllStringSubmatch(r.Expr, -1) {
		all = append(all, strings.Split(m[1], "|")...)
	}
	return all
}

// allCodes reads the codes from the source, so that a new one cannot be missed.
func allCodes(t *testing.T) (codes []string) {
	source, err := os.ReadFile("../../rules/quorum/finding.go")
	require.NoError(t, err)
	for _, match := range regexp.MustCompile(`\bCode\w+ += "([a-z-]+)"`).FindAllStringSubmatch(string(source), -1) {
		codes = append(codes, match[1])
	}
	if len(codes) < len(quorum.Codes()) {
		t.Fatalf("found only %d codes", len(codes))
	}
	return codes
}

// wantAlerts has a swarm for each code, with that finding for two hours.
func wantAlerts(t *testing.T, severity string, codes []string, fires bool) {
	tier.Need(t, tier.Quick)
	path, err := filepath.Abs(rulesDir + "swarmdr.rules.yaml")
	require.NoError(t, err)
	series, samples := "", ""
	for _, code := range codes {
		labels := `job="swarmdr", instance="m1", cluster="` + code + `"`
		series += fmt.Sprintf("  - {series: 'swarmdr_build_info{%s}', values: 1x120}\n", labels)
		series += fmt.Sprintf("  - {series: 'swarmdr_finding{%s, severity=%q, subject=\"w1\", code=%q}', values: 1x120}\n", labels, severity, code)
		if fires {
			samples += fmt.Sprintf(`{labels: '{cluster=%q}', value: 1}, `, code)
		}
	}
	test := fmt.Sprintf("rule_files: [%q]\ntests:\n- interval: 1m\n  input_series:\n%s  promql_expr_test:\n", path, series)
	test += fmt.Sprintf(`  - {expr: 'max by (cluster) (ALERTS{alertstate="firing"})', eval_time: 119m, exp_samples: [%s]}`, samples)
	file := filepath.Join(t.TempDir(), "findings.yaml")
	require.WriteFile(t, file, test)
	promtool(t, "test", "rules", file)
}

func TestEveryWarningFiresAnAlert(t *testing.T) {
	// These have alerts on other metrics, which TestEveryAlertIsTested covers.
	otherwise := []string{
		quorum.CodeUnknown, quorum.CodeLost, quorum.CodeNoLeader, quorum.CodeLeader,
		quorum.CodeNoMargin, quorum.CodeUnreachable, quorum.CodeEven,
		quorum.CodeLocked, quorum.CodeHeld, quorum.CodeKeyWrong, quorum.CodeFsync, quorum.CodeRoot, quorum.CodeChurn,
		quorum.CodeAgent, quorum.CodeAgentDown, quorum.CodeNotSetUp, quorum.CodeBackup, quorum.CodeNoBackup, quorum.CodeDrill, quorum.CodeNoDrill,
		quorum.CodeSchedule, quorum.CodeSpooled, quorum.CodeSnapshotBad, quorum.CodeDrillFailed,
	}
	onlyAdvice := []string{quorum.CodeZoneless, quorum.CodeTasks, quorum.CodeWork, quorum.CodeDataUnused, quorum.CodeRetention}
	codes := slices.DeleteFunc(allCodes(t), func(code string) bool { return slices.Contains(slices.Concat(otherwise, onlyAdvice), code) })
	wantAlerts(t, "warning", codes, true)
}

func TestAdviceFiresNoAlert(t *testing.T) { wantAlerts(t, "ok", allCodes(t), false) }
