package schedule_test

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/agent/schedule"
)

// memory is a store that survives the runners of a test. After cutOff it behaves
// as if the process had been killed.
type memory struct {
	mu     sync.Mutex
	states map[string]schedule.State
	cut    bool
	fails  error
}

func (m *memory) Load() (map[string]schedule.State, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.states), nil
}

func (m *memory) Save(states map[string]schedule.State) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.cut && m.fails == nil {
		m.states = states
	}
	return m.fails
}

func (m *memory) cutOff(cut bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.cut = cut
}

// saved returns the states last saved.
func (b *bench) saved() map[string]schedule.State {
	states, err := b.store.Load()
	if err != nil {
		b.Fatal(err)
	}
	return states
}

// bench runs runners one after the other with the same store.
type bench struct {
	*testing.T
	store  *memory
	node   string
	offset atomic.Int64 // wall clock offset in ns
	takes  func(schedule.Slot) time.Duration
	ends   schedule.Run // the result of each run
	runs   []schedule.Slot
	begun  []time.Time
	events []schedule.Event
	runner *schedule.Runner
	stop   func()
	mu     sync.Mutex
}

func newBench(t *testing.T) *bench {
	return &bench{T: t, store: &memory{}, node: "n1", takes: func(schedule.Slot) time.Duration { return time.Second }}
}

func (b *bench) now() time.Time { return time.Now().Add(time.Duration(b.offset.Load())).Round(0) }

func (b *bench) job(ctx context.Context, slot schedule.Slot) schedule.Run {
	b.mu.Lock()
	b.runs = append(b.runs, slot)
	b.begun = append(b.begun, b.now())
	takes, end := b.takes(slot), b.ends
	b.mu.Unlock()
	select {
	case <-time.After(takes):
		return end
	case <-ctx.Done():
		return schedule.Run{Exit: 130, Error: ctx.Err().Error()}
	}
}

func (b *bench) notice(e schedule.Event) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.events = append(b.events, e)
}

// start runs a runner until stop or the end of the test.
func (b *bench) start(schedules ...schedule.Schedule) {
	b.runner = schedule.NewRunner(schedule.Options{
		Node: b.node, Store: b.store, Job: b.job,
		Notice: b.notice,
		Failed: func(err error) {
			if !errors.Is(err, b.store.fails) {
				b.Error(err)
			}
		},
	})
	b.runner.SetClock(b.now)
	b.runner.Set(schedules)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- b.runner.Run(ctx) }()
	synctest.Wait()
	b.stop = func() {
		cancel()
		if err := <-done; err != nil {
			b.Error(err)
		}
		b.stop = func() {}
	}
}

// passes advances the clock.
func (b *bench) passes(span time.Duration) {
	time.Sleep(span)
	synctest.Wait()
}

// ran returns the slots that were run, and the times of the runs.
func (b *bench) ran() ([]schedule.Slot, []time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.runs), slices.Clone(b.begun)
}

func (b *bench) want(runs, missed int) {
	b.Helper()
	b.wantRuns(runs)
	if s := b.runner.Status()[0]; s.MissedEver != missed {
		b.Errorf("%d missed, want %d", s.MissedEver, missed)
	}
}

func (b *bench) wantRuns(want int) {
	b.Helper()
	if runs, _ := b.ran(); len(runs) != want {
		b.Errorf("%d runs, want %d: %v", len(runs), want, runs)
	}
}

func (b *bench) lastEvent() schedule.Event {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.events[len(b.events)-1]
}

func every15(t testing.TB) schedule.Schedule {
	return schedule.Schedule{Name: "hot", Line: parse(t, "*/15 * * * *", "UTC")}
}

func TestRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // the bubble's clock starts at midnight UTC
		b := newBench(t)
		b.start(every15(t))
		defer func() { b.stop() }()
		b.want(0, 0)
		b.passes(time.Hour + time.Minute)
		b.want(4, 0)
		runs, begun := b.ran()
		for i, slot := range runs {
			if !begun[i].Equal(slot.At) || slot.At.Minute()%15 != 0 || slot.Schedule != "hot" {
				t.Errorf("slot %v began at %s", slot, begun[i])
			}
		}
		s := b.runner.Status()[0]
		if s.Successes != 4 || s.Failed != 0 || !s.Next.Equal(runs[3].At.Add(15*time.Minute)) || s.Last.Took != time.Second || !s.LastSuccess.Equal(s.Last.Begin.Add(time.Second)) {
			t.Errorf("%+v", s)
		}
	})
}

func TestOverlapIsMissed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		b.takes = func(schedule.Slot) time.Duration { return 40 * time.Minute }
		b.start(every15(t))
		defer func() { b.stop() }()
		b.passes(31 * time.Minute)
		b.want(1, 1)
		if s := b.runner.Status()[0]; !s.Running {
			t.Errorf("%+v", s)
		}
		b.passes(time.Hour) // from 0:15 to 0:55, and from 1:00 on
		b.want(2, 4)
	})
}

func TestConcurrencyGroups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		b.takes = func(schedule.Slot) time.Duration { return 2 * time.Minute }
		hot, cold, verify := every15(t), every15(t), every15(t)
		hot.Group, cold.Group, verify.Group = "manager", "manager", "store"
		cold.Name, verify.Name = "cold", "verify"
		b.start(hot, cold, verify)
		defer func() { b.stop() }()
		b.passes(16 * time.Minute)
		if s := b.runner.Status(); !s[0].Running || s[1].Running || !s[1].Waiting || !s[2].Running {
			t.Errorf("%+v", s)
		}
		b.passes(2 * time.Minute)
		b.want(3, 0)
	})
}

func TestTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		b.takes = func(schedule.Slot) time.Duration { return time.Hour }
		s := every15(t)
		s.Timeout = time.Minute
		b.start(s)
		defer func() { b.stop() }()
		b.passes(17 * time.Minute)
		got := b.runner.Status()[0]
		if got.Running || got.Failures != 1 || got.Last.Took != time.Minute || got.Last.Error == "" {
			t.Errorf("%+v", got)
		}
	})
}

// That another manager has the slot now shows nothing about the work, so only Resolve ends the failures.
func TestAnotherManagerEndsNoFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		b.start(every15(t))
		defer func() { b.stop() }()
		for i, end := range []schedule.Run{{Exit: 1}, {Exit: 1}, {Skipped: "m2 has this slot"}} {
			b.mu.Lock()
			b.ends = end
			b.mu.Unlock()
			b.passes(15*time.Minute + 2*time.Second)
			if s, want := b.runner.Status()[0], []int{1, 2, 2}[i]; s.Failures != want || !s.LastSuccess.IsZero() || s.Last.Exit != 1 {
				t.Errorf("run %d: %d failures, last success %s", i, s.Failures, s.LastSuccess)
			}
		}
		failed := b.runner.Status()[0]
		for i, begin := range []time.Time{failed.Last.Begin.Add(-time.Minute), failed.Last.Begin} {
			b.runner.Resolve(failed.Name, begin)
			if got, want := b.runner.Status()[0].Failures, []int{2, 0}[i]; got != want {
				t.Errorf("%d failures are left, want %d", got, want)
			}
		}
	})
}

func TestJobMissesItsSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		b.ends = schedule.Run{Missed: true, Skipped: "the swarm was unavailable"}
		b.start(every15(t))
		defer func() { b.stop() }()
		b.passes(30*time.Minute + 2*time.Second)
		s := b.runner.Status()[0]
		if s.Missed != 2 || s.Failures != 0 {
			t.Errorf("got %+v, want two missed slots", s.State)
		}

		b.runner.Resolve(s.Name, s.Last.Begin)
		if got := b.runner.Status()[0].Missed; got != 0 {
			t.Errorf("%d slots are still missed after the work was done", got)
		}
	})
}

func TestStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		b.start(every15(t))
		defer func() { b.stop() }()
		if err := b.runner.Start("cold"); !errors.Is(err, schedule.ErrUnknown) {
			t.Error(err)
		}
		if err := b.runner.Start("hot"); err != nil {
			t.Error(err)
		}
		if err := b.runner.Start("hot"); !errors.Is(err, schedule.ErrRunning) {
			t.Error(err)
		}
		b.passes(5 * time.Second)
		b.want(1, 0)
		if runs, _ := b.ran(); !runs[0].Manual {
			t.Errorf("%+v", runs)
		}
		b.passes(15 * time.Minute)
		b.want(2, 0)
	})
}

// TestStartWaits checks that a slot does not replace a requested run that waits for its concurrency
// group, because a caller is waiting for the result.
func TestStartWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		b.takes = func(s schedule.Slot) time.Duration {
			return map[string]time.Duration{"hot": time.Second, "long": 20 * time.Minute}[s.Schedule]
		}
		hot, long := every15(t), every15(t)
		long.Name = "long"
		hot.Group, long.Group = "manager", "manager"
		b.start(hot, long)
		defer func() { b.stop() }()
		for _, name := range []string{"long", "hot"} {
			if err := b.runner.Start(name); err != nil {
				t.Fatal(err)
			}
			b.passes(time.Second)
		}
		b.passes(21 * time.Minute) // past a slot of both
		if runs, _ := b.ran(); len(runs) != 2 || runs[1].Schedule != "hot" || !runs[1].Manual {
			t.Errorf("%+v", runs)
		}
		b.want(2, 1)
	})
}

func TestSet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		b.takes = func(schedule.Slot) time.Duration { return 5 * time.Minute }
		b.start(every15(t))
		defer func() { b.stop() }()
		b.passes(16 * time.Minute)
		b.runner.Set(nil)
		b.passes(time.Hour)
		b.wantRuns(1)
		if len(b.runner.Status()) != 0 || len(b.saved()) != 0 {
			t.Errorf("%+v", b.saved())
		}
		if last := b.lastEvent(); last.Ended == nil || !last.Ended.OK() {
			t.Errorf("a run that went on when its schedule was removed: %+v", last)
		}
		b.runner.Set([]schedule.Schedule{every15(t)})
		b.passes(time.Minute)
		b.want(1, 0)
		b.passes(15 * time.Minute)
		b.want(2, 0)
	})
}

// TestOtherLine checks that slots of a line that was not configured at that time
// do not count as missed.
func TestOtherLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		daily := schedule.Schedule{Name: "hot", Line: parse(t, "@daily", "UTC"), CatchUp: 24 * time.Hour}
		b.start(daily)
		defer func() { b.stop() }()
		b.passes(7 * time.Hour)
		hot := every15(t)
		hot.CatchUp = time.Hour
		b.runner.Set([]schedule.Schedule{hot})
		b.passes(time.Minute)
		b.want(0, 0)
	})
}

func TestSaveFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		b.store.fails = errors.New("disk full")
		b.start(every15(t))
		defer func() { b.stop() }()
		b.passes(time.Hour + time.Minute)
		b.want(4, 0)
	})
}
