package cli

import (
	"errors"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// perfItem matches one item of performance data, as the Monitoring Plugins development guidelines
// define it.
var perfItem = regexp.MustCompile(`^[a-z_]+=-?[0-9.]+(s|%|B|c)?(;(@?-?[0-9.]*:?-?[0-9.]*)?){0,2}(;-?[0-9.]*){0,2}$`)

func TestNagiosLine(t *testing.T) {
	at := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	view := quorum.View{LeaderKnown: true, At: at, Voters: []quorum.Voter{
		{ID: "a", Hostname: "m1", Reach: quorum.Reachable, Leader: true},
		{ID: "b", Hostname: "m2", Reach: quorum.Reachable, AgentError: "a|b\nc"},
		{ID: "c", Hostname: "m3", Reach: quorum.Unreachable},
	}}
	v := quorum.Judge(view)
	seen := health.Result{Verdict: v, Quorum: health.Quorum{
		At: at, Voters: v.Voters, Reachable: v.Reachable, Majority: v.Majority, MayFail: v.MayFail,
	}}
	want := "QUORUM WARNING - you cannot lose another manager (3 managers, 2 reachable, 2 needed); 1 manager unreachable; " +
		"the agent on m2 is unreachable: a/b\\u000ac | may_fail=0;1:;;0;1 reachable=2;3:;2:;0;3 unreachable=1;;;0;3 findings=2;;;0"
	if got := nagiosLine(seen); got != want {
		t.Errorf("%s\nwant\n%s", got, want)
	}
	seen.Local = health.Local{
		Term: 3, Index: 90, LogBytes: 100, FsyncMin: 1500 * time.Microsecond, Condition: quorum.Condition{DiskFree: 5e9, DiskSize: 9e9},
		CertificateNotAfter: at.Add(-time.Minute),
	}
	_, data, _ := strings.Cut(nagiosLine(seen), " | ")
	items := strings.Fields(data)
	for _, item := range items {
		if !perfItem.MatchString(item) {
			t.Errorf("%q is no performance data", item)
		}
	}
	for _, item := range []string{"raft_index=90c", "fsync=0.001500s;0.01;1;0", "disk_free=5000000000B;1073741824:;128000000:;0;9000000000", "certificate=-60s"} {
		if !strings.Contains(data, item) {
			t.Errorf("no %s in %s", item, data)
		}
	}
}

func TestNagiosFailed(t *testing.T) {
	if got := nagiosFailed(errors.New("no|engine\nhere")); got != `QUORUM UNKNOWN - no/engine\u000ahere` {
		t.Error(got)
	}
}
