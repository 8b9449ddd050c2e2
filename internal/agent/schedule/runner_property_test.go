package schedule_test

import (
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/swarmdr/swarmdr/internal/agent/schedule"
)

// life is one lifetime of a runner: it runs, exits or is killed, and then stays down.
type life struct {
	up, down time.Duration
	killed   bool
}

// TestRunnerProperties checks for any lines, jobs and restarts that each slot is run or
// counted as missed, none twice, and all in order.
func TestRunnerProperties(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		schedules, lives, takes := drawSchedules(rt), drawLives(rt), drawTakes(rt)
		var first map[string]schedule.State
		b := newBench(t)
		synctest.Test(t, func(*testing.T) {
			b.takes = func(schedule.Slot) time.Duration { return takes[len(b.runs)%len(takes)] }
			b.offset.Store(int64(time.Until(time.Date(2026, 3, 28, 22, 0, 0, 0, time.UTC)))) // before a clock change
			for _, l := range lives {
				b.start(schedules...)
				if first == nil {
					first = b.saved()
				}
				b.passes(l.up)
				b.store.cutOff(l.killed)
				b.stop()
				b.store.cutOff(false)
				b.passes(l.down)
			}
		})
		for _, s := range schedules {
			checkSlots(rt, b, s, first[s.Name].Slot)
		}
	})
}

func checkSlots(t *rapid.T, b *bench, s schedule.Schedule, first time.Time) {
	last, runs := first, 0
	for _, slot := range b.runs {
		if slot.Schedule != s.Name {
			continue
		}
		if !slot.At.After(last) {
			t.Fatalf("%s: slot %s after %s", s.Name, slot.At, last)
		}
		if !s.Line.Next(slot.At.Add(-1)).Equal(slot.At) {
			t.Fatalf("%s: %s is no slot of %s", s.Name, slot.At, s.Line)
		}
		last = slot.At
		runs++
	}
	state := b.saved()[s.Name]
	if came := s.Line.Missed(first, state.Slot); runs+state.MissedEver != came {
		t.Fatalf("%s: %d slots came, %d were run, %d missed: %v", s.Name, came, runs, state.MissedEver, b.runs)
	}
}

func drawSchedules(t *rapid.T) []schedule.Schedule {
	var schedules []schedule.Schedule
	for _, name := range []string{"a", "b", "c"}[:rapid.IntRange(1, 3).Draw(t, "schedules")] {
		spec := rapid.SampledFrom([]string{"* * * * *", "*/7 * * * *", "30 1,2,3 * * *", "@hourly", "@every 35s", "@every 17m"}).Draw(t, name)
		zone := rapid.SampledFrom([]string{"UTC", "Europe/Berlin"}).Draw(t, name+" zone")
		schedules = append(schedules, schedule.Schedule{
			Name: name, Line: drawnLine(t, spec, zone),
			Jitter:  drawSpan(t, name+" jitter", 20*time.Minute),
			CatchUp: drawSpan(t, name+" catch up", 3*time.Hour),
			Timeout: drawSpan(t, name+" timeout", time.Hour),
			Group:   rapid.SampledFrom([]string{"x", "y"}).Draw(t, name+" group"),
		})
	}
	return schedules
}

// drawSpan often draws zero.
func drawSpan(t *rapid.T, name string, longest time.Duration) time.Duration {
	seconds := rapid.IntRange(-int(longest/time.Second)/2, int(longest/time.Second)).Draw(t, name)
	return time.Duration(max(seconds, 0)) * time.Second
}

func drawLives(t *rapid.T) []life {
	return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) life {
		return life{1 + drawSpan(t, "up", 5*time.Hour), 1 + drawSpan(t, "down", 5*time.Hour), rapid.Bool().Draw(t, "killed")}
	}), 1, 4).Draw(t, "lives")
}

func drawTakes(t *rapid.T) []time.Duration {
	return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) time.Duration { return drawSpan(t, "takes", time.Hour) }), 1, 10).Draw(t, "takes")
}
