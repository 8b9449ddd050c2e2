package agent

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/agent/schedule"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/schedules"
)

// A waiter gets only the run that it requested.
func TestWaitingForOwn(t *testing.T) {
	w := waiters{}
	before := time.Now().Add(-time.Second).Round(0)
	ended := w.add("hot")
	w.deliver("hot", schedule.Run{Slot: before, Manual: true, Exit: 1})
	w.deliver("hot", schedule.Run{Slot: time.Now().Round(0), Exit: 2})
	w.deliver("hot", schedule.Run{Slot: time.Now().Round(0), Manual: true, Exit: 3})
	w.deliver("hot", schedule.Run{Slot: time.Now().Round(0), Manual: true, Exit: 4})
	if run := <-ended; run.Exit != 3 {
		t.Errorf("the waiter received run %d", run.Exit)
	}
}

func TestWarningsOfAScheduleAreLogged(t *testing.T) {
	r := newRig(t)
	r.cfg.Schedules = []config.Schedule{yearly("cold", "warn")}
	_, err := r.start().Run(t.Context(), "cold")
	require.NoError(t, err)
	if got := r.log.String(); strings.Count(got, " warning=") != 1 || !strings.Contains(got, `warning="it is hot"`) {
		t.Errorf("the log has\n%s", got)
	}
}

// The built-in schedules have a timeout, and a long verification does not delay a backup.
func TestSchedulesOf(t *testing.T) {
	cfg, err := config.Parse("config.yaml", []byte(schedules.Of(schedules.Names()...)))
	require.NoError(t, err)
	all, err := schedulesOf(cfg)
	if err != nil || all[0].Group == all[2].Group || all[0].Timeout == 0 {
		t.Errorf("%+v, %v", all, err)
	}
}

func TestUnclaimedSlotFailsOnlyInAWorkingSwarm(t *testing.T) {
	for _, c := range []struct {
		hasQuorum bool
		reach     string
		fails     bool
	}{{true, "reachable", true}, {true, "unreachable", false}, {false, "reachable", false}} {
		r := &health.Report{Local: health.Local{Hostname: "m1"}}
		r.Quorum.HasQuorum = c.hasQuorum
		r.Quorum.Managers = []health.Member{{Hostname: "m1", Reach: c.reach}}
		if run := unclaimedRun(r, errors.New("no answer")); (run.Exit != 0) != c.fails || run.Missed == c.fails {
			t.Errorf("%+v: got %+v", c, run)
		}
	}
}
