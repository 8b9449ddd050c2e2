package drill

import (
	"encoding/xml"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// reported returns the report of a failed drill with control characters for a
// terminal.
func reported() *Report {
	r := &Report{Format: FormatVersion, Tool: "swarmdr test", Host: "m1", Begun: time.Unix(1_800_000_000, 0).UTC(), Store: "s3://backups/\x1b[2Jswarm", Snapshot: "c/n/20270115T080000.000Z", Hostname: "m1\x1b[2J"}
	r.phase("open", "fetch it", false, 1500*time.Millisecond, nil)
	r.phase("host", "make a host", true, 700*time.Millisecond, nil)
	r.phase("revive", "force a new cluster", false, 2500*time.Millisecond, errors.New("no leader\n— forged"))
	r.Compared = map[string]Compared{"secret": {Snapshot: 2, Same: 1, Lost: []string{"secret s1 is missing"}}, "node": {Snapshot: 3, Newer: 3}}
	r.end(errors.New("revive: no leader\n— forged"))
	return r
}

func forms(t *testing.T, r *Report) map[string][]byte {
	t.Helper()
	asJSON, err := r.JSON()
	require.NoError(t, err)
	asXML, err := r.JUnit()
	require.NoError(t, err)
	return map[string][]byte{"json": asJSON, "xml": asXML, "text": r.Text()}
}

func TestReportTimes(t *testing.T) {
	if r := reported(); r.Recovery() != 4*time.Second || r.OK {
		t.Errorf("recovery %v, ok %t: what only a drill does must not count", r.Recovery(), r.OK)
	}
}

func TestReportForms(t *testing.T) {
	r := reported()
	all := forms(t, r)
	again, err := Parse(all["json"])
	if err != nil || again.RecoveryMS != r.RecoveryMS || len(again.Phases) != 3 || again.Compared["secret"].Lost[0] != "secret s1 is missing" || again.Store != r.Store {
		t.Errorf("%+v, %v", again, err)
	}
	suite := struct {
		Tests    int `xml:"tests,attr"`
		Failures int `xml:"failures,attr"`
		Cases    []struct {
			Name    string `xml:"name,attr"`
			Failure *struct {
				Message string `xml:"message,attr"`
			} `xml:"failure"`
		} `xml:"testcase"`
	}{}
	if err := xml.Unmarshal(all["xml"], &suite); err != nil || suite.Tests != 5 || suite.Failures != 2 || len(suite.Cases) != 5 {
		t.Errorf("%+v, %v", suite, err)
	}
	text := string(all["text"])
	for _, fragment := range []string{"FAILED: revive: no leader", "1 of 2 secrets restored\n", "3 of 3 nodes restored, 3 since updated", "secret s1 is missing", "1.500 s  open", "store     s3://backups/"} {
		if !strings.Contains(text, fragment) {
			t.Errorf("no %q in\n%s", fragment, text)
		}
	}
	if strings.Contains(text, "\x1b") || strings.Contains(text, "\n— forged") {
		t.Errorf("it prints what a terminal obeys, or a line that looks like a signature:\n%q", text)
	}
}

func TestReportSummary(t *testing.T) {
	text := fmt.Sprint(reported().Summary(""))
	for fragment, want := range map[string]bool{
		"FAILED: revive: no leader": true, `phase "revive"`: true, "{Objects 4 of 5 restored}": true, "secret s1 is missing": true,
		"1.500 s": false, "secrets restored": false,
	} {
		if strings.Contains(text, fragment) != want {
			t.Errorf("contains %q: want %t:\n%s", fragment, want, text)
		}
	}
}

func TestReportSummarySaysAFailureOnce(t *testing.T) {
	r := &Report{
		Error:   "the data cannot be restored: service db on m1: the backup is suspect",
		Volumes: []volumerestore.Verified{{Service: "db", Hostname: "m1", Error: "the backup is suspect"}},
		AtRisk:  []inventory.Verdict{{Service: "db", Reason: "its backup is suspect"}, {Service: "web", Reason: "it has moved"}},
	}
	if text := fmt.Sprint(r.Summary("")); strings.Count(text, "suspect") != 1 || !strings.Contains(text, "it has moved") {
		t.Error(text)
	}
}

func TestReportServices(t *testing.T) {
	r := reported()
	db := workload.ServiceData{Service: "db", Data: []workload.Data{{Kind: workload.Bind, Source: "/srv\x1b[2J"}}, Nodes: []string{"w1"}}
	r.Services = &workload.Summary{Total: 30, Risks: map[string][]string{workload.DataNotPinned: {"db"}}, LocalData: slices.Repeat([]workload.ServiceData{db}, 23)}
	again, err := Parse(forms(t, r)["json"])
	require.NoError(t, err)
	text := string(again.Text())
	for fragment, want := range map[string]int{
		"30 services; 1 can move without its data: db\n": 1, "does not restore": 1, "service db: path /srv": 20, " on w1\n": 20, "and 3 more": 1, "\x1b": 0,
	} {
		if got := strings.Count(text, fragment); got != want {
			t.Errorf("%q occurs %d times, want %d:\n%s", fragment, got, want, text)
		}
	}
}

// A drill that failed before its first phase also has a failure in its XML.
func TestReportOfNothing(t *testing.T) {
	r := &Report{Format: FormatVersion, Phases: []Phase{}}
	r.end(errors.New("the store is unavailable"))
	text, err := r.JUnit()
	if err != nil || !strings.Contains(string(text), `failures="1"`) || !strings.Contains(string(text), "the store is unavailable") {
		t.Errorf("%s, %v", text, err)
	}
}

func TestSign(t *testing.T) {
	private, public, err := snapshot.GenerateSigner("swarmdr/m1")
	require.NoError(t, err)
	_, other, err := snapshot.GenerateSigner("swarmdr/m1")
	require.NoError(t, err)
	for form, text := range forms(t, reported()) {
		signature, err := Sign(text, private)
		require.NoError(t, err)
		if by, err := Verify(text, signature, []string{other, public}); err != nil || by != "swarmdr/m1" {
			t.Errorf("%s: %q, %v", form, by, err)
		}
		changed := append([]byte("x"), text...)
		for _, bad := range []struct {
			text, signature []byte
			trusted         []string
		}{{changed, signature, []string{public}}, {text, signature, []string{other}}, {text, nil, []string{public}}, {text, signature, nil}} {
			if by, err := Verify(bad.text, bad.signature, bad.trusted); !errors.Is(err, ErrUnsigned) {
				t.Errorf("%s: %q, %v, want ErrUnsigned", form, by, err)
			}
		}
	}
	if _, err := Sign([]byte("x\n"), "PRIVATE+KEY+secret"); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("a malformed key: %v", err)
	}
}

func TestParse(t *testing.T) {
	for text, want := range map[string]error{`{"format": 2}`: ErrNewerFormat, `{}`: ErrMalformed, `{"format": 1}`: ErrMalformed, `{`: ErrMalformed, ``: ErrMalformed} {
		if _, err := Parse([]byte(text)); !errors.Is(err, want) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestLast(t *testing.T) {
	dir := t.TempDir()
	if d, err := Last(dir); d != nil || err != nil {
		t.Errorf("before the first drill: %+v, %v", d, err)
	}
	r := reported()
	private, public, err := snapshot.GenerateSigner("swarmdr/m1")
	require.NoError(t, err)
	require.NoError(t, SaveLast(dir, r, private))
	text, err := os.ReadFile(LastPath(dir))
	require.NoError(t, err)
	signature, err := os.ReadFile(LastPath(dir) + ".sig")
	require.NoError(t, err)
	if by, err := Verify(text, signature, []string{public}); by != "swarmdr/m1" || err != nil {
		t.Errorf("signed by %q, %v", by, err)
	}
	d, err := Last(dir)
	if err != nil || d.OK || d.Snapshot != string(r.Snapshot) || d.Recovery != 4*time.Second || len(d.Phases) != 3 || d.Phases[0].Took != 1500*time.Millisecond {
		t.Errorf("%+v, %v", d, err)
	}
	require.NoError(t, SaveLast(dir, r, ""))
	if _, err := os.Stat(LastPath(dir) + ".sig"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the signature of another report is left: %v", err)
	}
	require.NoError(t, os.WriteFile(LastPath(dir), []byte("{"), 0o600))
	if _, err := Last(dir); err == nil {
		t.Error("half a report was read")
	}
}

// Inside refuses to run outside of a drill.
func TestInsideRefuses(t *testing.T) {
	if err := Inside(strings.NewReader(`{"do":"set-up"}`), &strings.Builder{}); err == nil {
		t.Error("a process that is not the first of a namespace became a host")
	}
}
