package schedule_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/agent/schedule"
)

func nightly(t testing.TB, catchUp time.Duration) schedule.Schedule {
	return schedule.Schedule{Name: "cold", Line: parse(t, "0 3 * * *", "UTC"), CatchUp: catchUp}
}

// TestCatchUp checks that the newest slot runs after downtime if it is not too
// late.
func TestCatchUp(t *testing.T) {
	for _, c := range []struct {
		name             string
		catchUp, down    time.Duration
		runs, missed     int
		newest, sinceRun time.Duration
	}{
		{"nothing came", time.Hour, 2 * time.Hour, 0, 0, 0, 0},
		{"soon enough", 2 * time.Hour, 4 * time.Hour, 1, 0, 3 * time.Hour, time.Hour},
		{"too late", 30 * time.Minute, 4 * time.Hour, 0, 1, 0, 0},
		{"none wanted", 0, 4 * time.Hour, 0, 1, 0, 0},
		{"the newest of three", 2 * time.Hour, 52 * time.Hour, 1, 2, 51 * time.Hour, time.Hour},
		{"three too late", time.Hour, 54 * time.Hour, 0, 3, 0, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBench(t)
				begin := b.now()
				b.start(nightly(t, c.catchUp))
				b.stop()
				b.passes(c.down)
				b.start(nightly(t, c.catchUp))
				defer func() { b.stop() }()
				b.passes(time.Minute)
				b.want(c.runs, c.missed)
				if runs, _ := b.ran(); c.runs == 1 && !runs[0].At.Equal(begin.Add(c.newest)) {
					t.Errorf("slot %s", runs[0].At)
				}
			})
		})
	}
}

// TestRestartInTheMiddle checks that an interrupted run has failed and is not
// repeated.
func TestRestartInTheMiddle(t *testing.T) {
	for _, killed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			b := newBench(t)
			b.takes = func(schedule.Slot) time.Duration { return time.Hour }
			b.start(nightly(t, 12*time.Hour))
			b.passes(3*time.Hour + time.Minute)
			b.store.cutOff(killed)
			b.stop()
			b.store.cutOff(false)
			b.passes(time.Minute)
			b.start(nightly(t, 12*time.Hour))
			defer func() { b.stop() }()
			b.passes(2 * time.Hour)
			b.want(1, 0)
			if s := b.runner.Status()[0]; s.Failures != 1 || s.Failed != 1 || s.Last.Error == "" || s.Last.Exit != 130 || s.Open != nil {
				t.Errorf("killed %v: %+v", killed, s)
			}
			b.passes(24 * time.Hour)
			b.want(2, 0)
		})
	}
}

// TestClockJumps changes the wall clock while the runner runs.
func TestClockJumps(t *testing.T) {
	for _, c := range []struct {
		name         string
		jump         time.Duration
		runs, missed int // slots of 15 minutes, counted 31 minutes after the jump at 1:01
	}{
		{"forward over slots", time.Hour, 4 + 2, 4}, // 1:15 to 2:00 were skipped
		{"forward to just behind a slot", 14*time.Minute + 10*time.Second, 4 + 3, 0},
		{"back a little", -2 * time.Minute, 4 + 2, 0}, // 1:00 does not run again
		{"back far", -50 * time.Minute, 4 + 2, 0},     // 0:15 and 0:30 are different slots now
		{"back a year", -365 * 24 * time.Hour, 4 + 2, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBench(t)
				b.start(every15(t))
				defer func() { b.stop() }()
				b.passes(61 * time.Minute)
				b.want(4, 0)
				b.offset.Store(int64(c.jump))
				b.passes(31 * time.Minute)
				b.want(c.runs, c.missed)
			})
		})
	}
}

// TestDST checks that a slot in the skipped hour and one in the repeated hour
// run once.
func TestDST(t *testing.T) {
	for _, c := range []struct {
		zone, spec string
		begin      time.Time
		want       []string
	}{
		{"Europe/Berlin", "30 2 * * *", time.Date(2026, 3, 28, 12, 0, 0, 0, time.UTC), []string{"29 03:00 +0200", "30 02:30 +0200"}},
		{"Europe/Berlin", "30 2 * * *", time.Date(2026, 10, 24, 12, 0, 0, 0, time.UTC), []string{"25 02:30 +0200", "26 02:30 +0100"}},
		{"America/New_York", "30 2 * * *", time.Date(2026, 3, 7, 12, 0, 0, 0, time.UTC), []string{"08 03:00 -0400", "09 02:30 -0400"}},
		{"America/New_York", "30 1 * * *", time.Date(2026, 10, 31, 12, 0, 0, 0, time.UTC), []string{"01 01:30 -0400", "02 01:30 -0500"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newBench(t)
			b.offset.Store(int64(time.Until(c.begin)))
			b.start(schedule.Schedule{Name: "x", Line: parse(t, c.spec, c.zone)})
			defer func() { b.stop() }()
			b.passes(48 * time.Hour)
			var got []string
			runs, _ := b.ran()
			for _, slot := range runs {
				got = append(got, slot.At.Format("02 15:04 -0700"))
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("%s in %s: %v", c.spec, c.zone, got)
			}
			b.want(2, 0)
		})
	}
}

// TestJitter checks that the jitter differs between nodes and slots, stays
// within its limit, and is the same after a restart.
func TestJitter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		delays := map[string][]time.Duration{}
		for _, node := range []string{"n1", "n2", "n1"} {
			b := newBench(t)
			b.offset.Store(int64(time.Until(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))))
			b.node = node
			s := every15(t)
			s.Jitter = 10 * time.Minute
			for range 8 { // with a restart after each
				b.start(s)
				b.passes(15 * time.Minute)
				b.stop()
			}
			var d []time.Duration
			runs, begun := b.ran()
			for i := range runs {
				d = append(d, begun[i].Sub(runs[i].At))
				if d[i] < 0 || d[i] > s.Jitter {
					t.Errorf("jitter %s", d[i])
				}
			}
			if before := delays[node]; before != nil && !slices.Equal(before, d) {
				t.Errorf("%s: %v, then %v", node, before, d)
			}
			delays[node] = d
		}
		if len(delays["n1"]) < 7 || slices.Equal(delays["n1"], delays["n2"]) {
			t.Errorf("%v", delays)
		}
	})
}
