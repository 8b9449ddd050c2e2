package agent

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/agent/schedule"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/sys/await"
)

const (
	// maxStoreDelay is short, because an attempt costs little while the store is unavailable.
	maxStoreDelay = 5 * time.Minute
	retryInterval = 2 * time.Second
)

// noteForRetry remembers that a slot has failed. A run that an operator has started is not repeated.
func (a *Agent) noteForRetry(slot schedule.Slot, exit int) {
	switch {
	case exit == 0:
		a.failedSlots.Delete(slot.Schedule)
	case !slot.Manual:
		a.failedSlots.Store(slot.Schedule, true)
	}
}

// dropFailures is for a schedule that this host no longer runs.
func (a *Agent) dropFailures(name string) {
	for _, s := range a.runner.Status() {
		if s.Name == name && s.Last != nil {
			a.runner.Resolve(name, s.Last.Begin)
		}
	}
}

// retryAt returns when a failed schedule runs again before its next slot, or the zero time.
func (a *Agent) retryAt(c config.Schedule, s schedule.Status) time.Time {
	_, hasSlot := a.failedSlots.Load(s.Name)
	if !hasSlot || s.Failures == 0 || s.Last == nil || !isRetried(c.Run, s.Last.Exit) {
		return time.Time{}
	}
	delay := health.RetryDelay(s.Failures - 1)
	if s.Last.Exit == health.ExitStore {
		delay = min(delay, maxStoreDelay)
	}
	return s.Last.Begin.Add(s.Last.Took + delay)
}

// isRetried is false for a command that may stop dockerd, which must happen only at its time.
func isRetried(run []string, exit int) bool {
	command := strings.ReplaceAll(strings.Join(run, " "), "=", " ") + " "
	if strings.HasPrefix(command, "backup ") {
		return strings.Contains(command, " --mode hot ")
	}
	return strings.HasPrefix(command, "volume backup ") || exit == health.ExitStore
}

// healSchedules ends the failures whose work has succeeded in another way, and retries the others.
func (a *Agent) healSchedules(ctx context.Context) error {
	return await.Until(ctx, retryInterval, func() (bool, error) {
		r := a.Newest()
		for _, s := range a.runner.Status() {
			c, _ := scheduleOf(a.config(), s.Name)
			if r == nil || s.Failures == 0 || s.Last == nil || s.Running || s.Waiting || a.sentry.isReplaced() {
				continue
			}
			if isDone(r, c, *s.Last) {
				a.failedSlots.Delete(s.Name)
				a.runner.Resolve(s.Name, s.Last.Begin)
				a.watcher.wake()
			} else if at := a.retryAt(c, s); !at.IsZero() && time.Now().After(at) && !a.hasAccounted(ctx, c, *s.Last) {
				a.log.Info("a failed schedule is tried again", "schedule", s.Name)
				_ = a.runner.Start(s.Name) // a slot may have begun meanwhile
			}
		}
		return false, nil
	})
}

// isDone reports whether the work of a failed run has succeeded since, or has only failures that other findings show.
func isDone(r *health.Report, c config.Schedule, failed schedule.Run) bool {
	ended := failed.Begin.Add(failed.Took)
	if c.Once && slices.ContainsFunc(r.Quorum.Managers, func(m health.Member) bool { return m.Local != nil && m.Local.Succeeded[c.Name].After(ended) }) {
		return true
	}
	if backsUpVolumes(c) {
		return r.Data != nil && r.Data.Accounted.After(failed.Begin)
	}
	isSameWork := func(s health.Snapshot) bool {
		return s.NodeID == r.Local.NodeID && s.At.After(ended) && !s.IsBad() && isRetried(c.Run, 0)
	}
	return r.SnapshotsError == "" && len(r.Stores) == 1 && slices.ContainsFunc(r.Snapshots, isSameWork)
}

func backsUpVolumes(c config.Schedule) bool {
	return len(c.Run) > 1 && c.Run[0] == "volume" && c.Run[1] == "backup"
}

// hasAccounted is part of isDone, for a report that is not up to date. Only what has failed of such a run is tried again.
func (a *Agent) hasAccounted(ctx context.Context, c config.Schedule, failed schedule.Run) bool {
	if !backsUpVolumes(c) {
		return false
	}
	policy, err := a.client.Policy(ctx)
	return err == nil && policy.Runs.Accounted.After(failed.Begin)
}
