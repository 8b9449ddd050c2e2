package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/agent/schedule"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
	"github.com/swarmdr/swarmdr/internal/sys/await"
)

const (
	// claimTimeout is how long to retry a claim while the swarm does not answer.
	claimTimeout  = time.Minute
	claimInterval = 5 * time.Second
)

// concurrencyGroup returns the group of a command. Two commands of one group never run at the same
// time. Commands of the group "manager" stop dockerd or lock this manager, and the other commands may
// take hours.
func concurrencyGroup(run []string) string {
	startsServices := func(flag string) bool {
		return strings.HasPrefix(flag, "--service") || strings.HasPrefix(flag, "--stack")
	}
	if run[0] == "volume" || slices.ContainsFunc(run, startsServices) {
		return "volumes"
	}
	if slices.Contains([]string{"backup", "drill"}, run[0]) {
		return "manager"
	}
	return "store"
}

func schedulesOf(cfg config.Config) ([]schedule.Schedule, error) {
	var all []schedule.Schedule
	for _, s := range cfg.Schedules {
		line, err := schedule.Parse(s.Cron, s.Zone)
		if err != nil {
			return nil, host.UsageError{Err: fmt.Errorf("schedule %s: %w", s.Name, err)}
		}
		all = append(all, schedule.Schedule{
			Name: s.Name, Line: line, Group: concurrencyGroup(s.Run),
			Jitter: time.Duration(s.Jitter), CatchUp: time.Duration(s.CatchUp), Timeout: time.Duration(s.Timeout),
		})
	}
	return all, nil
}

// job runs a slot of a schedule as a child. It is a schedule.Job.
func (a *Agent) job(ctx context.Context, slot schedule.Slot) schedule.Run {
	s, found := scheduleOf(a.config(), slot.Schedule)
	if !found {
		return schedule.Run{Exit: exitLost, Error: "the schedule is no longer configured"}
	}
	if a.watcher.checker.demoted(ctx) && !slot.Manual {
		a.dropFailures(s.Name)
		return schedule.Run{Skipped: errDemoted.Error()}
	}
	if err := a.sentry.check(ctx); err != nil {
		return schedule.Run{Skipped: err.Error()}
	}
	if s.Once && !slot.Manual {
		mine, by, err := a.claim(ctx, slot)
		if err != nil {
			a.log.Warn("a schedule cannot claim its slot", "schedule", s.Name, "err", err)
			return unclaimedRun(a.Newest(), err)
		}
		if !mine {
			a.failedSlots.Delete(s.Name)
			return schedule.Run{Skipped: a.hostOf(by) + " has this slot"}
		}
	}
	a.log.Info("a schedule has started", "schedule", s.Name, "run", strings.Join(s.Run, " "), "slot", slot.At)
	begin := time.Now()
	e := a.program.run(ctx, maxKeptOutput, nil, s.Run...)
	a.recordJob(s, begin, e)
	a.noteForRetry(slot, e.exit)
	return schedule.Run{Exit: e.exit, Error: e.err}
}

// unclaimedRun is the result of a slot whose claim has failed. During an outage, the slot is missed: nothing is wrong with
// the command, and a failure would outlast the outage until the next slot. r may be nil.
func unclaimedRun(r *health.Report, err error) schedule.Run {
	if r != nil && (!r.Quorum.HasQuorum || r.IsUnreachable(r.Local.Hostname)) {
		return schedule.Run{Missed: true, Skipped: "the swarm was unavailable"}
	}
	return schedule.Run{Exit: exitLost, Error: fmt.Sprintf("coordinate with the other agents: %v", err)}
}

func isDrill(s config.Schedule) bool { return len(s.Run) > 0 && s.Run[0] == "drill" }

func scheduleOf(c *config.Config, name string) (config.Schedule, bool) {
	at := slices.IndexFunc(c.Schedules, func(s config.Schedule) bool { return s.Name == name })
	if at < 0 {
		return config.Schedule{}, false
	}
	return c.Schedules[at], true
}

// claim retries, because an election takes some seconds.
func (a *Agent) claim(ctx context.Context, slot schedule.Slot) (mine bool, by string, err error) {
	ctx, cancel := context.WithTimeout(ctx, claimTimeout)
	defer cancel()
	_ = await.Until(ctx, claimInterval, func() (bool, error) {
		var id string
		if id, err = a.identity.NodeID(); err == nil {
			mine, by, err = lease.Claim(ctx, a.client, slot.Schedule, slot.At, id)
		}
		return err == nil, nil
	})
	return mine, by, err
}

func (a *Agent) hostOf(nodeID string) string {
	for _, v := range a.state.members().Voters {
		if v.ID == nodeID && v.Hostname != "" {
			return v.Hostname
		}
	}
	return cmp.Or(nodeID, "another manager")
}

func (a *Agent) recordJob(s config.Schedule, begin time.Time, e childResult) {
	log := a.log.With("schedule", s.Name, "took", time.Since(begin).Round(time.Millisecond))
	for _, text := range e.warnings {
		log.Warn("a schedule printed a warning", "warning", text)
	}
	if e.exit == 0 {
		log.Info("a schedule has run")
	} else {
		log.Error("a schedule has failed", "exit", e.exit, "err", e.err)
	}
	if isDrill(s) {
		a.recordDrill(begin, e)
	}
	a.afterJob()
}

func (a *Agent) onScheduleEvent(e schedule.Event) {
	if e.Missed > 0 {
		a.log.Warn("a schedule missed runs", "schedule", e.Schedule, "slots", e.Missed)
	}
	if e.Ended != nil {
		a.waiters.deliver(e.Schedule, *e.Ended)
	}
	a.watcher.wake()
}

// Run implements rpc.Backend.
func (a *Agent) Run(ctx context.Context, name string) (health.Run, error) {
	if a.sentry.isReplaced() {
		if err := a.sentry.check(ctx); err != nil {
			return health.Run{}, err
		}
	}
	ended := a.waiters.add(name)
	defer a.waiters.remove(name, ended)
	err := a.runner.Start(name)
	switch {
	case errors.Is(err, schedule.ErrUnknown):
		return health.Run{}, fmt.Errorf("schedule %q: %w", name, rpc.ErrUnknownSchedule)
	case errors.Is(err, schedule.ErrRunning):
		return health.Run{}, fmt.Errorf("schedule %q: %w", name, rpc.ErrBusy)
	case err != nil:
		return health.Run{}, err
	}
	select {
	case run := <-ended:
		return *healthRun(&run), nil
	case <-ctx.Done():
		return health.Run{}, ctx.Err()
	}
}

// waiters are the callers that wait for a manual run, by schedule.
type waiters struct {
	mu  sync.Mutex
	all map[string][]waiter
}

// waiter waits for a run requested after since. Like slots, since is wall-clock time.
type waiter struct {
	since time.Time
	ended chan schedule.Run
}

func (w *waiters) add(name string) chan schedule.Run {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.all == nil {
		w.all = map[string][]waiter{}
	}
	one := waiter{time.Now().Round(0), make(chan schedule.Run, 1)}
	w.all[name] = append(w.all[name], one)
	return one.ended
}

func (w *waiters) deliver(name string, r schedule.Run) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.all[name]) == 0 {
		return // there is no map before the first waiter
	}
	w.all[name] = slices.DeleteFunc(w.all[name], func(one waiter) bool {
		mine := r.Manual && !r.Slot.Before(one.since)
		if mine {
			one.ended <- r // buffered, and sent once
		}
		return mine
	})
}

func (w *waiters) remove(name string, c chan schedule.Run) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.all[name] = slices.DeleteFunc(w.all[name], func(one waiter) bool { return one.ended == c })
	if len(w.all[name]) == 0 {
		delete(w.all, name)
	}
}

// lastDrill returns the last drill on this host, from its report or from recordDrill.
func (a *Agent) lastDrill() *health.Drill {
	result := a.state.drill()
	left, err := drill.Last(a.config().StateDir)
	if a.drillErr.isNew(err) {
		a.log.Warn("the report of the last drill cannot be read", "err", err)
	}
	return health.LastDrill(left, result)
}

// recordDrill records a drill that left no report, such as a drill that was killed.
func (a *Agent) recordDrill(begin time.Time, e childResult) {
	left, err := drill.Last(a.config().StateDir)
	if err == nil && left != nil && left.At.After(begin) {
		return
	}
	a.state.setDrill(&health.Drill{At: time.Now(), Took: time.Since(begin), OK: e.exit == 0, Error: e.err})
}
