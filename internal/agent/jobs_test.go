package agent

import (
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/agent/schedule"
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
		t.Errorf("it was told of run %d", run.Exit)
	}
}

// The shipped schedules have a timeout, and a long verification does not delay a backup.
func TestSchedulesOf(t *testing.T) {
	cfg, err := config.Parse("config.yaml", []byte(schedules.Of(schedules.Names()...)))
	require.NoError(t, err)
	all, err := schedulesOf(cfg)
	if err != nil || all[0].Group == all[2].Group || all[0].Timeout == 0 {
		t.Errorf("%+v, %v", all, err)
	}
}
