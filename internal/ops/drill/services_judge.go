package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

const (
	// steadyPeriod is how long a task must run, after its health check has passed.
	steadyPeriod  = 10 * time.Second
	judgeInterval = 500 * time.Millisecond
	// fullScratch is the free space in bytes below which a failure may be the drill's own.
	fullScratch = 4 << 20
)

var errNotSteady = errors.New("it does not keep running")

// judge gives a service its result, unless it has one.
func (r *rehearsal) judge(ctx context.Context, s *subject, begin time.Time) {
	if s.result.Result != "" || s.supports {
		return
	}
	err := s.Err
	if err != nil {
		err = fmt.Errorf("its data was not restored: %w", err)
	} else {
		r.progress(s.Name + ": waiting for its task to run steadily")
		err = r.awaitPass(ctx, s)
	}
	s.result.MS = time.Since(begin).Milliseconds()
	if err == nil {
		s.result.Result = health.Passed
		return
	}
	reason := err.Error()
	result := health.Failed
	last, wasRejected := r.lastTaskError(ctx, s)
	if last != "" && !errors.Is(err, errCheck) {
		reason += ". Docker reports: " + last
	}
	if free, err := durable.Free(r.host.path(scratchDir)); err == nil && free < fullScratch {
		result = health.NotTested
		reason = "the scratch space is full, and " + reason
	} else if wasRejected {
		result = health.NotTested
		reason = "the sandbox cannot start it: " + last
	} else if added := r.specs[s.Name].AddedCapabilities(); len(added) > 0 && r.isTaskFailure(ctx, s) {
		result = health.NotTested
		reason = "the sandbox grants no added capabilities (" + words.List(added) + "), and " + reason
	}
	s.result.Result = result
	s.result.Reason = reason
	r.printLogs(ctx, s, err)
}

// isTaskFailure reports whether the task of a service has failed, and not its backup. A dump is loaded into a running
// task, so the restore of a good one fails too if that task exits.
func (r *rehearsal) isTaskFailure(ctx context.Context, s *subject) bool {
	if s.Err == nil {
		return true
	}
	if s.Backup == nil || s.Backup.Dump == "" || isBadDump(s.Err) {
		return false
	}

	// No task starts before the files are restored.
	w, _ := r.client().Workloads(ctx) // without evidence, the failure stands
	return slices.ContainsFunc(w.Tasks, func(t workload.Task) bool { return t.ServiceID == s.id && t.HasContainer })
}

// isBadDump reports whether a dump cannot be read, or its restore command has failed in a running container.
func isBadDump(err error) bool {
	lostContainer := []int{126, 128, 137} // the command could not enter it, or was killed with it
	if exit, hasExited := errors.AsType[engine.ExitError](err); hasExited && !slices.Contains(lostContainer, exit.Code) {
		return true
	}
	return errors.Is(err, node.ErrUnreadable)
}

var errCheck = errors.New("its check command fails")

// awaitPass returns the last obstacle after the timeout. A task may fail at first, while it waits for another service.
func (r *rehearsal) awaitPass(ctx context.Context, s *subject) error {
	period := max(steadyPeriod, s.Probation)
	ctx, cancel := context.WithTimeout(ctx, r.Timeout+period)
	defer cancel()
	obstacle := errNotSteady
	steady := ""
	begun := time.Now()
	since := begun
	for await.Sleep(ctx, judgeInterval) == nil {
		id, err := r.runningTask(ctx, s)
		switch {
		case ctx.Err() != nil:
		case err != nil && s.policy.Check == nil && r.hasCompleted(ctx, s, begun):
			return nil
		case err != nil:
			obstacle = err
			steady = ""
		case id != steady:
			steady = id
			since = time.Now()
		case time.Since(since) < period:
		case r.keepsFailing(ctx, s):
			obstacle = errNotSteady
		case s.policy.Check == nil:
			return nil
		default:
			if err = r.client().Exec(ctx, id, s.policy.Check, nil, nil); err == nil {
				return nil
			}
			if ctx.Err() == nil || !errors.Is(obstacle, errCheck) {
				obstacle = fmt.Errorf("%w: %w", errCheck, err)
			}
		}
	}
	return obstacle
}

// hasCompleted reports whether a task has done its work and exited with 0. Swarm shows a task that a restore has stopped in another state.
func (r *rehearsal) hasCompleted(ctx context.Context, s *subject, since time.Time) bool {
	w, _ := r.client().Workloads(ctx) // the next round asks again
	return slices.ContainsFunc(w.Tasks, func(t workload.Task) bool {
		return t.ServiceID == s.id && t.State == "complete" && t.Changed.After(since)
	})
}

func (r *rehearsal) keepsFailing(ctx context.Context, s *subject) bool {
	w, err := r.client().Workloads(ctx)
	return err == nil && workload.New(w).FailuresOn(s.Name, "").Repeated
}

// runningTask returns the ID of the service's container if that is healthy, or has no health check.
func (r *rehearsal) runningTask(ctx context.Context, s *subject) (string, error) {
	all, err := r.client().Containers(ctx)
	i := slices.IndexFunc(all, func(c engine.Container) bool { return c.ServiceID == s.id })
	if err != nil || i < 0 {
		return "", cmp.Or(err, errNotSteady)
	}
	state, err := r.client().ContainerState(ctx, all[i].ID)
	if all[i].Starting || state.Unhealthy {
		err = errors.New("its health check does not pass")
	}
	return all[i].ID, err
}

// lastTaskError returns the newest error of the service's tasks, and whether the node has refused all of them.
func (r *rehearsal) lastTaskError(ctx context.Context, s *subject) (text string, wasRejected bool) {
	w, _ := r.client().Workloads(ctx) // the reason is complete without it
	tasks := slices.DeleteFunc(w.Tasks, func(t workload.Task) bool { return t.ServiceID != s.id || t.NodeID == "" })
	hasRun := slices.ContainsFunc(tasks, func(t workload.Task) bool { return t.HasContainer })
	tasks = slices.DeleteFunc(tasks, func(t workload.Task) bool { return strings.Contains(t.Error, "meets constraints") }) // the restore has stopped it
	var newest time.Time
	for _, t := range tasks {
		if t.Error != "" && !t.Created.Before(newest) {
			text = t.Error
			newest = t.Created
		}
		wasRejected = wasRejected || t.State == "rejected"
	}
	return text, wasRejected && !hasRun
}

func (r *rehearsal) printLogs(ctx context.Context, s *subject, cause error) {
	if r.Logs == nil {
		return
	}
	var log strings.Builder
	fmt.Fprintln(&log, errors.Join(cause, r.client().ServiceLog(ctx, s.id, &log)))
	if output := engine.CommandOutput(cause); output != "" {
		fmt.Fprintln(&log, output)
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	for line := range strings.Lines(log.String()) {
		fmt.Fprintf(r.Logs, "%s | %s\n", sanitize.Text(s.Name), sanitize.Text(strings.TrimRight(line, "\r\n")))
	}
}
