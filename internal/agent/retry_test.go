package agent

import (
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/agent/schedule"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

func TestRetryDelays(t *testing.T) {
	ended := time.Now()
	for _, c := range []struct {
		run            string
		exit, failures int
		isManual       bool
		want           time.Duration
	}{
		{"backup --mode hot", 1, 1, false, 30 * time.Second},
		{"backup --mode=hot", 1, 3, false, 2 * time.Minute},
		{"volume backup", 1, 99, false, time.Hour},
		{"volume backup", health.ExitStore, 99, false, 5 * time.Minute},
		{"snapshot verify latest", health.ExitStore, 1, false, 30 * time.Second},
		{"snapshot verify latest", 5, 1, false, 0},
		{"backup --all", health.ExitStore, 1, false, 0},
		{"volume backup", 1, 1, true, 0},
	} {
		a := &Agent{}
		a.noteForRetry(schedule.Slot{Manual: c.isManual}, c.exit)
		s := schedule.Status{State: schedule.State{Failures: c.failures, Last: &schedule.Run{Begin: ended, Exit: c.exit}}}
		at := a.retryAt(config.Schedule{Run: strings.Fields(c.run)}, s)
		if at.IsZero() != (c.want == 0) || (c.want > 0 && at.Sub(ended) != c.want) {
			t.Errorf("%+v is tried again at %s", c, at)
		}
	}
}

func TestWorkIsDoneInAnotherWay(t *testing.T) {
	failed := schedule.Run{Begin: time.Now(), Took: time.Minute, Exit: 1}
	for _, after := range []time.Duration{-time.Hour, time.Hour} {
		at := failed.Begin.Add(after)
		r := &health.Report{Data: &health.DataBackups{Accounted: at}, Stores: make([]quorum.Store, 1), Snapshots: []health.Snapshot{{At: at}}}
		r.Quorum.Managers = []health.Member{{Local: &health.Local{Succeeded: map[string]time.Time{"verify": at}}}}
		for _, c := range []struct {
			config.Schedule
			mayBeDone bool
		}{
			{config.Schedule{Name: "verify", Run: []string{"snapshot", "verify"}, Once: true}, true},
			{config.Schedule{Name: "verify", Run: []string{"snapshot", "verify"}}, false},
			{config.Schedule{Run: []string{"volume", "backup"}}, true},
			{config.Schedule{Run: []string{"backup", "--mode", "hot"}}, true},
			{config.Schedule{Run: []string{"backup", "--all"}}, false},
		} {
			if got := isDone(r, c.Schedule, failed); got != (c.mayBeDone && after > 0) {
				t.Errorf("%+v, with a success after %s: got %t", c.Schedule, after, got)
			}
		}
	}
}
