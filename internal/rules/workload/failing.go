package workload

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

const (
	// minFailures fits into Swarm's default history of five tasks for each replica.
	minFailures = 3
	// maxFailedLifetime allows for the restart delay, and for a default health check that never passes.
	maxFailedLifetime = 3 * time.Minute
	minProbation      = 10 * time.Second
	// MaxProbation is the uptime after which the history of a task no longer matters.
	MaxProbation = time.Minute
)

// Failures describes the consecutive failed tasks of a replica, after which no task has stayed up. It is zero if there are none.
type Failures struct {
	// Since is the first failure that is still in the history.
	Since time.Time
	// Repeated means that the replica keeps failing. It then does not count as running, even while it has a running task.
	Repeated bool
	// Probation is how long a task must run to end the failures.
	Probation time.Duration

	last    time.Time
	nodeIDs []string
}

// Exist reports whether at least one task has failed.
func (f Failures) Exist() bool { return f.Probation > 0 }

// FailuresOn returns the failures of a service on a node, or on any node if nodeID is empty. It prefers repeated ones.
func (m *Model) FailuresOn(serviceName, nodeID string) (found Failures) {
	s := cmp.Or(m.service(serviceName), &service{})
	all := m.failures(s)
	for _, t := range s.tasks {
		f := all[s.keyOf(slot{Task: t})]
		isOnNode := nodeID == "" || slices.Contains(f.nodeIDs, nodeID)
		if f.Exist() && isOnNode && !found.Repeated {
			found = f
		}
	}
	return found
}

// HasStayedUp reports whether a task of a service on a node has run for a period by now, or has exited with 0 since a time.
func (m *Model) HasStayedUp(serviceName, nodeID string, period time.Duration, since time.Time) bool {
	s := cmp.Or(m.service(serviceName), &service{})
	return slices.ContainsFunc(s.tasks, func(t *Task) bool {
		hasCompleted := t.State == "complete" && t.Changed.After(since)
		return t.NodeID == nodeID && (hasCompleted || m.hasRunFor(t, period))
	})
}

func (m *Model) hasRunFor(t *Task, period time.Duration) bool {
	return t.wanted() && t.State == "running" && (m.read.IsZero() || m.read.Sub(t.Changed) >= period)
}

func (m *Model) failures(s *service) map[slotKey]Failures {
	if s.Job || !slices.ContainsFunc(s.tasks, func(t *Task) bool { return t.State == "failed" }) {
		return nil
	}
	all := map[slotKey]Failures{}
	for key, history := range s.histories() {
		f := m.failuresIn(history)
		isScaledDown := !s.Global && !history[0].wanted() && len(s.slots) >= s.Replicas
		f.Repeated = f.Repeated && !isScaledDown
		if !isScaledDown || s.Replicas == 0 { // a stopped service still has the data on which it has failed
			all[key] = f
		}
	}
	return all
}

// failuresIn takes the tasks of one replica, the newest first.
func (m *Model) failuresIn(history []*Task) (f Failures) {
	var lifetimes []time.Duration
	for _, t := range history {
		if t.wanted() {
			continue
		}
		isLongBefore := !f.Since.IsZero() && f.Since.Sub(t.Changed) > maxFailedLifetime
		if t.State != "failed" || isLongBefore {
			break
		}
		f.Since = t.Changed
		f.last = cmp.Or(f.last, t.Changed)
		f.Probation = minProbation
		f.nodeIDs = append(f.nodeIDs, t.NodeID)
		if t.wasLostInRestart() {
			break
		}
		lifetime := t.Changed.Sub(t.Created)
		lifetimes = append(lifetimes, lifetime)
		if lifetime > maxFailedLifetime {
			break
		}
	}
	f.Repeated = len(lifetimes) >= minFailures
	if len(lifetimes) > 1 { // the first task may have worked before it failed
		slices.Sort(lifetimes)
		median := lifetimes[(len(lifetimes)-1)/2]
		f.Probation = min(max(2*median, minProbation), MaxProbation)
	}
	if slices.ContainsFunc(history, func(t *Task) bool { return m.hasRunFor(t, f.Probation) }) {
		return Failures{}
	}
	return f
}

// wasLostInRestart reports whether a task has failed because its dockerd was restarted. A recovery sets no error.
func (t Task) wasLostInRestart() bool {
	return t.Error == "" || strings.Contains(t.Error, "No such container")
}
