package agent

import (
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/agent/schedule"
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
