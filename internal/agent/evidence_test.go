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
func backupTimes(reportAt func(second int) *health.Report) []int {
	return attemptTimes(reportAt, func(int) bool { return false })
}

// attemptTimes includes the backups that fail. fails gets the number of earlier attempts.
func attemptTimes(reportAt func(second int) *health.Report, fails func(attempts int) bool) (seconds []int) {
	o := newOutages()
	begin := time.Now()
	for second := range 3600 {
		now := begin.Add(time.Duration(second) * time.Second)
		if !o.isDue(reportAt(second), now) {
			continue
		}
		if fails(len(seconds)) {
			o.failed(now)
		} else {
			o.succeeded(now)
		}
		seconds = append(seconds, second)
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

func TestFailedBackupsAreRepeatedSoon(t *testing.T) {
	down := reportOf("m1", "m2")
	seconds := attemptTimes(func(int) *health.Report { return down }, func(attempts int) bool { return attempts < evidenceBurst })
	if want := []int{18, 23, 33, 53, 93}; !slices.Equal(seconds, want) {
		t.Errorf("attempts at %v, want %v", seconds, want)
	}
}

func TestStoreThatStaysDownLimitsTheAttempts(t *testing.T) {
	up, down := reportOf("m1"), reportOf("m1", "m2")
	attemptsWhile := func(isCut func(second int) bool) []int {
		return attemptTimes(func(second int) *health.Report {
			if isCut(second) {
				return down
			}
			return up
		}, func(int) bool { return true })
	}
	if seconds := attemptsWhile(func(int) bool { return true }); len(seconds) > 17 {
		t.Errorf("a lasting cut: attempts at %v", seconds)
	}
	if seconds := attemptsWhile(func(second int) bool { return second%60 < 30 }); len(seconds) > 17 {
		t.Errorf("a flapping link: attempts at %v", seconds)
	}
	if seconds := attemptsWhile(func(second int) bool { return second < 900 || second >= 3000 }); !slices.Contains(seconds, 3023) {
		t.Errorf("a later cut must begin with a short pause again: attempts at %v", seconds)
	}
}
