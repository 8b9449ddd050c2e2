package agent

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/agent/schedule"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
)

func (w *watcher) report() *health.Report {
	store := w.a.store.last()
	changes := w.a.changes.last()
	r := &health.Report{
		At: w.at, Version: w.a.host().Options().Version, Local: w.result.Local, Quorum: w.result.Quorum, Lease: w.result.Lease,
		Schedules: w.a.schedules(), Data: store.Data, SnapshotsBlocked: store.SnapshotsBlocked, SnapshotsErrorKind: errkind.Of(store.err),
		Snapshots: store.Snapshots, SnapshotsAt: store.SnapshotsAt, SnapshotsError: store.errorText(), Stores: store.Stores, Spool: store.Spool,
		Drill: w.drill(), Changes: changes.Changes, ChangesAt: changes.ChangesAt, ChangesError: changes.errorText(),
	}
	if v := w.a.sentry.current().Verdict; v != nil && !v.IsProvisional {
		r.Replaced = v
	}
	r.DemotedBy = w.a.sentry.current().DemotedBy
	r.Partition = w.a.sentry.current().Partition
	r.Local.Returned = w.a.returned.findings()
	r.Local.Unloaded = w.a.findUnloaded()
	r.Autopilot = w.a.pilot.Status()
	r.Local.Drill, r.Local.Causes = w.a.lastDrill(), w.a.causes.last().Causes
	if !errors.Is(w.failure, errDemoted) {
		r.Local.Shipping = w.a.shippingHealth()
	} else if w.a.config().Autopilot.Managers == 0 { // a spare needs the key
		r.Local.Causes = slices.Concat(r.Local.Causes, health.FindKeyOnWorker(w.a.host()))
	}
	if store.ServicesError != "" {
		r.SetServicesError(errors.New(store.ServicesError))
	}
	r.Quorum = w.result.Rejudge(r).Quorum
	return r
}

// drill returns the latest drill, whether it ran on any manager or with the kit: one host may run the
// drills for the whole swarm.
func (w *watcher) drill() *health.Drill {
	drills := []*health.Drill{w.a.kit.last().Drill, w.a.lastDrill()}
	for _, m := range w.result.Quorum.Managers {
		if m.Local != nil {
			drills = append(drills, m.Local.Drill)
		}
	}
	return health.LastDrill(drills...)
}

func (a *Agent) schedules() []health.Schedule {
	all := []health.Schedule{}
	c := a.config()
	for _, s := range a.runner.Status() {
		all = append(all, a.healthSchedule(c, s))
	}
	return all
}

func (a *Agent) healthSchedule(c *config.Config, s schedule.Status) health.Schedule {
	configured, _ := scheduleOf(c, s.Name)
	return health.Schedule{
		Name: s.Name, Cron: s.Schedule.Line.Spec(), Zone: s.Schedule.Line.Zone(), Command: strings.Join(configured.Run, " "), Every: a.longestGap(s.Schedule.Line),
		Next: s.Next, Running: s.Running, Last: healthRun(s.Last), LastSuccess: s.LastSuccess,
		Failures: s.Failures, Missed: s.Missed, Successes: s.Successes, Failed: s.State.Failed,
		Retry: a.retryAt(configured, s),
	}
}

// longestGap returns the longest time between two slots. It is cached, because finding it
// takes thousands of steps.
func (a *Agent) longestGap(l *schedule.Line) time.Duration {
	if known, ok := a.gaps.Load(l); ok {
		return known.(time.Duration)
	}
	_, longest := l.Gaps(time.Now())
	a.gaps.Store(l, longest)
	return longest
}

func healthRun(r *schedule.Run) *health.Run {
	if r == nil {
		return nil
	}
	return &health.Run{Slot: r.Slot, Begin: r.Begin, Took: r.Took, Exit: r.Exit, Error: r.Error, Skipped: r.Skipped}
}
