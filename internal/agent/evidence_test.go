package agent

import (
	"slices"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
)

// reportOf returns what an agent sees if all three agents answer, and these managers are unreachable.
func reportOf(self string, down ...string) *health.Report {
	r := &health.Report{Local: health.Local{NodeID: self}}
	r.Quorum.HasQuorum = len(down) < 2
	for _, id := range []string{"m1", "m2", "m3"} {
		m := health.Member{NodeID: id, Self: id == self, Leader: id == "m3" && r.Quorum.HasQuorum, Reach: "reachable", Local: &health.Local{}}
		if slices.Contains(down, id) {
			m.Reach = "unreachable"
		}
		r.Quorum.Managers = append(r.Quorum.Managers, m)
	}
	return r
}

// backupTimes returns the seconds of an hour at which an agent backs up.
func backupTimes(reportAt func(second int) *health.Report) (seconds []int) {
	o := newOutages()
	begin := time.Now()
	for second := range 3600 {
		if now := begin.Add(time.Duration(second) * time.Second); o.isDue(reportAt(second), now) {
			o.backedUp = now
			seconds = append(seconds, second)
		}
	}
	return seconds
}

func TestOneAgentOfTheMajorityBacksUp(t *testing.T) {
	for name, c := range map[string]struct {
		report *health.Report
		want   []int
	}{
		"healthy":             {reportOf("m1"), nil},
		"first of majority":   {reportOf("m2", "m1"), []int{18, 60}},
		"second of majority":  {reportOf("m3", "m1"), nil},
		"manager without one": {reportOf("m1", "m2", "m3"), nil},
	} {
		if got := backupTimes(func(int) *health.Report { return c.report }); !slices.Equal(got, c.want) {
			t.Errorf("%s: backups at %v, want %v", name, got, c.want)
		}
	}
}

func TestFlappingLinkLimitsTheBackups(t *testing.T) {
	const lastCut = 1800
	up, down := reportOf("m1"), reportOf("m1", "m2")
	seconds := backupTimes(func(second int) *health.Report {
		if second < lastCut && second%60 >= 30 {
			return up
		}
		return down
	})
	if len(seconds) > 11 || slices.Max(seconds) < lastCut+18 {
		t.Errorf("backups at %v, want 11 at most, and one for the cut that lasts", seconds)
	}
}
