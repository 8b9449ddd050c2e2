package schedule

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// Store keeps the states of all schedules by name.
type Store interface {
	// Load returns the states last saved. If there are none, it returns an empty
	// map and no error.
	Load() (map[string]State, error)
	// Save returns when the states are durable.
	Save(states map[string]State) error
}

// Event is something that happened to a schedule. State is its state after that.
type Event struct {
	Schedule string
	State    State
	// One of these is set: Ended is a run that ended, Began is a run that began, and Missed is the
	// number of slots without a run.
	Ended, Began *Run
	Missed       int
}

// Options configure a runner. Only Notice is optional.
type Options struct {
	// Node is the node ID of this host. The jitter depends on it.
	Node  string
	Store Store
	Job   Job
	// Notice is called for each event, in order, after the state was saved. It
	// must return soon.
	Notice func(Event)
	// Failed is called if the states could not be saved. The schedules continue.
	Failed func(error)
}

// Runner runs schedules. Its methods may be called concurrently.
type Runner struct {
	Options
	now   func() time.Time
	wake  chan struct{}
	ended chan ending

	mu      sync.Mutex
	entries map[string]*entry
	order   []string        // names in the order of Set
	busy    map[string]bool // by concurrency group
	// isUnsaved means that Resolve has changed a state.
	isUnsaved bool
}

type ending struct {
	name string
	run  Run
}

// ErrUnknown is returned by Start for an unknown schedule.
var ErrUnknown = errors.New("there is no such schedule")

// ErrRunning is returned by Start for a schedule that is already running or
// waiting.
var ErrRunning = errors.New("the schedule is already running")

// NewRunner returns a runner without schedules; call Set. Run forgets the stored
// states of schedules that are not set before it begins.
func NewRunner(o Options) *Runner {
	return &Runner{
		Options: o, entries: map[string]*entry{}, busy: map[string]bool{},
		wake: make(chan struct{}, 1), ended: make(chan ending),
		// Schedules follow the wall clock, even when it is changed.
		now: func() time.Time { return time.Now().Round(0) },
	}
}

// maxSleep is how late the runner may notice that the clock was changed, or
// that the host was suspended.
const maxSleep = 30 * time.Second

// Run runs the schedules until ctx is done, and returns when the last job has returned. It returns an
// error only if the states could not be read. Call it only once.
func (r *Runner) Run(ctx context.Context) error {
	states, err := r.Store.Load()
	if err != nil {
		return fmt.Errorf("read the state of the schedules: %w", err)
	}
	r.restore(states)
	var jobs sync.WaitGroup
	for ctx.Err() == nil {
		r.decide()
		for w := r.startNext(); w != nil; w = r.startNext() {
			jobs.Go(func() { r.run(ctx, w) })
		}
		r.sleep(ctx)
	}
	go func() {
		jobs.Wait()
		close(r.ended)
	}()
	for end := range r.ended {
		r.end(end)
	}
	return nil
}

// sleep waits for the next slot, the end of a job, or a call of Set or Start.
func (r *Runner) sleep(ctx context.Context) {
	timer := time.NewTimer(r.untilNext())
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	case <-r.wake:
	case end := <-r.ended:
		r.end(end)
	}
}

// run runs in its own goroutine.
func (r *Runner) run(ctx context.Context, w *work) {
	if w.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, w.timeout)
		defer cancel()
	}
	begin := time.Now() // monotonic clock
	run := r.Job(ctx, w.slot)
	run.Slot, run.Manual, run.Begin, run.Took = w.slot.At, w.slot.Manual, w.begin, time.Since(begin)
	r.ended <- ending{w.slot.Schedule, run}
}

// Set replaces the schedules. Current runs continue, and schedules that stay
// keep their state.
func (r *Runner) Set(schedules []Schedule) {
	r.mu.Lock()
	before := r.entries
	r.entries = map[string]*entry{}
	r.order = nil
	for _, s := range schedules {
		e := before[s.Name]
		if e == nil {
			e = &entry{}
		}
		e.Schedule = s
		e.gone = false
		r.entries[s.Name] = e
		r.order = append(r.order, s.Name)
	}
	for name, e := range before {
		if r.entries[name] == nil && e.running {
			e.gone = true
			r.entries[name] = e
		}
	}
	r.mu.Unlock()
	r.wakeUp()
}

// Start runs a schedule outside of its slots, as soon as its concurrency group is free.
func (r *Runner) Start(name string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.entries[name]
	if e == nil || e.gone {
		return fmt.Errorf("schedule %q: %w", name, ErrUnknown)
	}
	if e.running || e.waits != nil {
		return fmt.Errorf("schedule %q: %w", name, ErrRunning)
	}
	e.waits = &Slot{Schedule: name, At: r.now(), Manual: true}
	r.wakeUp()
	return nil
}

// Resolve ends the failures and the missed slots of a schedule, because its work was done in another way after the run that began then.
func (r *Runner) Resolve(name string, begin time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e := r.entries[name]; e != nil && e.state.Last != nil && e.state.Last.Begin.Equal(begin) {
		e.state.Failures = 0
		e.state.Missed = 0
		r.isUnsaved = true
		r.wakeUp()
	}
}

func (r *Runner) wakeUp() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// Status is the state of a schedule.
type Status struct {
	Schedule
	State
	// Next is the time of the next run with its jitter, or the zero time if there is none.
	Next time.Time
	// Running is true during a run. Waiting is true while a run waits for its concurrency group.
	Running, Waiting bool
}

// Status returns the state of all schedules in the order of Set.
func (r *Runner) Status() []Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := []Status{}
	for _, name := range r.order {
		e := r.entries[name]
		s := Status{Schedule: e.Schedule, State: e.state, Running: e.running, Waiting: e.waits != nil}
		after := e.seen()
		if after.IsZero() {
			after = r.now()
		}
		s.Next = due(r.Node, e.Schedule, e.Line.Next(after))
		all = append(all, s)
	}
	return all
}

// File is a Store in a JSON file, which it creates with mode 0600.
type File string

// Load implements Store.
func (f File) Load() (map[string]State, error) {
	states := map[string]State{}
	data, err := textfile.Read(string(f))
	if errors.Is(err, fs.ErrNotExist) {
		return states, nil
	}
	if err != nil {
		return nil, err
	}
	data, _ = sanitize.CutCommandOutput(data)
	if err := json.Unmarshal(data, &states); err != nil {
		return nil, fmt.Errorf("decode %s: %v", string(f), err)
	}
	return states, nil
}

// Save implements Store.
func (f File) Save(states map[string]State) error {
	data, err := json.MarshalIndent(states, "", "  ")
	if err != nil {
		return fmt.Errorf("encode %s: %v", string(f), err)
	}
	return durable.WriteFile(string(f), append(data, '\n'), 0o600)
}
