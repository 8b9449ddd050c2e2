package notify

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// TestEveryCodeHasAnAllClear reads the codes from the source, so that a new one cannot be missed.
func TestEveryCodeHasAnAllClear(t *testing.T) {
	source, err := os.ReadFile("../../rules/quorum/finding.go")
	require.NoError(t, err)
	codes := regexp.MustCompile(`\bCode\w+ += "([a-z-]+)"`).FindAllStringSubmatch(string(source), -1)
	if len(codes) < len(quorum.Codes()) {
		t.Fatalf("found only %d codes", len(codes))
	}
	without := []string{
		quorum.CodeLost, quorum.CodeNoLeader, quorum.CodeUnknown, quorum.CodeSchedule, // they have keys of their own
		quorum.CodeZoneless, quorum.CodeTasks, quorum.CodeWork, quorum.CodeDataUnused, quorum.CodeRetention, // only advice
		quorum.CodeAgentDown,   // only in status
		quorum.CodeSnapshotBad, // it never becomes good
	}
	r := recorded(t, "healthy")
	r.Quorum.Findings = nil
	for _, match := range codes {
		code := match[1]
		text := describeEnd(r, critical+code+" m2", Condition{})
		if strings.HasPrefix(text, "the finding ") != slices.Contains(without, code) || strings.Contains(text, "%") {
			t.Errorf("%s: %s", code, text)
		}
		if text := describeEnd(r, critical+code+" m9", Condition{}); clearForManager[code] != "" && text != "m9 is no longer a manager" {
			t.Errorf("%s of a removed manager: %s", code, text)
		}
	}
}

// titlesOf returns the titles of the messages if each report lasts for 20 minutes.
func titlesOf(reports ...*health.Report) (titles []string) {
	s := State{}.clone()
	now := reports[0].At
	for _, r := range reports {
		for range 20 {
			now = now.Add(time.Minute)
			r.At = now
			for _, e := range s.change(r, Options{}.wants) {
				titles = append(titles, strings.TrimPrefix(e.Title, "swarmdr m1: "))
			}
		}
	}
	return titles
}

// withM2 returns a report of m1. An empty reach means that m2 was removed.
func withM2(reach string, found ...quorum.Finding) *health.Report {
	r := &health.Report{At: time.Now(), Local: health.Local{Hostname: "m1"}}
	r.Quorum.Findings = found
	r.Quorum.Managers = []health.Member{{Hostname: "m1", Reach: "reachable", Self: true}}
	if reach != "" {
		r.Quorum.Managers = append(r.Quorum.Managers, health.Member{Hostname: "m2", Reach: reach, Local: &health.Local{}})
	}
	return r
}

func TestAllClearClaimsOnlyWhatIsKnown(t *testing.T) {
	for _, c := range []struct {
		code, subject string
		after         *health.Report
		want          string
	}{
		{quorum.CodeUnreachable, "", withM2("reachable"), "resolved: m2 is reachable again"},
		{quorum.CodeUnreachable, "", withM2(""), "resolved: m2 is no longer a manager"},
		{quorum.CodeUnreachable, "", withM2("unknown"), ""},
		{quorum.CodeLocked, "m2", withM2("reachable"), "resolved: m2 is unlocked"},
		{quorum.CodeLocked, "m2", withM2("unreachable"), ""},
		{quorum.CodeNoMargin, "", withM2("reachable"), ""},
		{quorum.CodeFsync, "m2", withM2("reachable", quorum.Finding{Code: quorum.CodeFsync, Subject: "m2"}), ""},
		{
			quorum.CodeKeyUnknown, "m2", withM2("reachable", quorum.Finding{Code: quorum.CodeKeyUnknown, Subject: "m2", Text: "m2 has no key"}),
			"resolved: no action is required any more, although m2 has no key",
		},
	} {
		before := withM2("unreachable", quorum.Finding{Code: c.code, Subject: c.subject, Status: quorum.StatusWarning})
		if got := titlesOf(before, c.after); len(got) == 0 || strings.Join(got[1:], "\n") != c.want {
			t.Errorf("%s: got %q, want an alarm and %q", c.code, got, c.want)
		}
	}
}
