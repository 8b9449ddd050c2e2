package health_test

import (
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

func TestAges(t *testing.T) {
	at := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	schedules := []health.Schedule{
		{Command: "backup --all", Every: 24 * time.Hour}, {Command: "backup --mode hot", Every: 15 * time.Minute},
		{Command: "drill", Every: 7 * 24 * time.Hour}, {Command: "snapshot verify", Every: time.Minute},
	}
	for name, c := range map[string]struct {
		report        health.Report
		backup, drill quorum.Age
	}{
		"no schedules": {health.Report{SnapshotsAt: at}, quorum.Age{}, quorum.Age{}},
		"good ones": {
			health.Report{
				Schedules: schedules, SnapshotsAt: at, Drill: &health.Drill{At: at.Add(-2), OK: true},
				Snapshots: []health.Snapshot{{At: at.Add(-9), Proof: "proven"}, {At: at.Add(-3), Proof: "proven"}, {At: at, Proof: "bad"}},
			},
			quorum.Age{At: at.Add(-3), Every: 15 * time.Minute}, quorum.Age{At: at.Add(-2), Every: 7 * 24 * time.Hour},
		},
		"none": {
			health.Report{Schedules: schedules, SnapshotsAt: at, Drill: &health.Drill{At: at}},
			quorum.Age{Every: 15 * time.Minute, Never: true}, quorum.Age{Every: 7 * 24 * time.Hour, Never: true},
		},
		"an unreachable store": {
			health.Report{Schedules: schedules[:1], SnapshotsError: "refused"}, quorum.Age{Every: 24 * time.Hour}, quorum.Age{},
		},
	} {
		backup, drill := c.report.Ages()
		if backup != c.backup || drill != c.drill {
			t.Errorf("%s: %+v, %+v", name, backup, drill)
		}
	}
}

func TestLastDrill(t *testing.T) {
	at := func(second int64, ok bool) *health.Drill { return &health.Drill{At: time.Unix(second, 0), OK: ok} }
	failed := at(3, false)
	failed.LastGood = at(2, true)
	for name, c := range map[string]struct {
		drills     []*health.Drill
		last, good int64 // 0 for none
	}{
		"none":                        {nil, 0, 0},
		"none that is known":          {[]*health.Drill{nil, nil}, 0, 0},
		"good":                        {[]*health.Drill{nil, at(1, true)}, 1, 1},
		"failed, never good":          {[]*health.Drill{at(1, false)}, 1, 0},
		"failed after a good one":     {[]*health.Drill{at(2, false), at(1, true)}, 2, 1},
		"good after a failed one":     {[]*health.Drill{at(1, false), at(2, true)}, 2, 2},
		"failed twice":                {[]*health.Drill{failed, at(4, false)}, 4, 2},
		"failed, and good by another": {[]*health.Drill{at(1, true), failed, nil}, 3, 2},
	} {
		last := health.LastDrill(c.drills...)
		if got := second(last); got != c.last {
			t.Errorf("%s: the last is of %d, want %d", name, got, c.last)
		}
		if got := second(last.Good()); got != c.good {
			t.Errorf("%s: the last good one is of %d, want %d", name, got, c.good)
		}
	}
}

func second(d *health.Drill) int64 {
	if d == nil {
		return 0
	}
	return d.At.Unix()
}

func TestRunbookOfAFailedVerification(t *testing.T) {
	for exit, want := range map[int]string{1: "backup-failing", 5: "snapshot-bad", health.ExitStore: "backup-failing", 8: "snapshot-bad"} {
		s := health.Schedule{Command: "snapshot verify --all", Failures: 1, Last: &health.Run{Exit: exit}}
		if got := s.Runbook(); got != want {
			t.Errorf("exit code %d has the runbook %s, want %s", exit, got, want)
		}
	}
}
