package agent

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

const (
	storeInterval   = 5 * time.Minute
	changesInterval = 10 * time.Minute
	// recheckInterval lets a finding about a timeline clear soon after a recovery or a backup.
	recheckInterval = time.Minute
	// maxAnswer limits the output of a child, in bytes.
	maxAnswer      = 1 << 20
	observeTimeout = 5 * time.Minute
	// After each child, an observer pauses for idleFactor times the child's CPU time. Both observers
	// together then use 0.1 % of a core.
	idleFactor  = 2000
	maxInterval = 6 * time.Hour
)

// mergeOlder fills the gaps in o from an earlier result. For each manager the newer snapshot
// wins.
func (o Observed) mergeOlder(old Observed) Observed {
	for _, s := range old.Snapshots {
		at := slices.IndexFunc(o.Snapshots, func(one health.Snapshot) bool { return one.NodeID == s.NodeID })
		switch {
		case at < 0:
			o.Snapshots = append(o.Snapshots, s)
		case s.At.After(o.Snapshots[at].At):
			o.Snapshots[at] = s
		}
	}
	if o.SnapshotsAt.IsZero() {
		o.SnapshotsAt = old.SnapshotsAt
		o.Stores = old.Stores
	}
	if o.Changes == nil {
		o.Changes = old.Changes
		o.ChangesAt = old.ChangesAt
	}
	o.Spool, o.Drill = cmp.Or(o.Spool, old.Spool), health.LastDrill(o.Drill, old.Drill)
	return o
}

// observation may contain stale data if err is set.
type observation struct {
	Observed
	err error
}

func (o observation) errorText() string {
	if o.err == nil {
		return ""
	}
	return o.err.Error()
}

// observer runs a child periodically and keeps its latest output.
type observer struct {
	a           *Agent
	minInterval time.Duration
	maxInterval time.Duration
	// isOff reports that there is nothing to observe. isUrgent reports that a change must be detected
	// within recheckInterval. Both may be nil.
	isOff    func(context.Context) bool
	isUrgent func() bool
	topic    string
	timeout  time.Duration
	woken    chan struct{}
	latest   atomic.Pointer[observation]
	fails    errorLatch
}

func newObserver(a *Agent, minInterval time.Duration, topic string) *observer {
	return &observer{a: a, minInterval: minInterval, maxInterval: maxInterval, topic: topic, timeout: observeTimeout, woken: make(chan struct{}, 1)}
}

func (o *observer) wake() { trySend(o.woken) }

func trySend(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// last never returns nil.
func (o *observer) last() *observation {
	if result := o.latest.Load(); result != nil {
		return result
	}
	return &observation{}
}

func (o *observer) run(ctx context.Context) error {
	for ctx.Err() == nil {
		timer := time.NewTimer(o.interval(o.refresh(ctx)))
		select {
		case <-ctx.Done():
		case <-timer.C:
		case <-o.woken:
		}
		timer.Stop()
	}
	return nil
}

// interval returns the pause after a child that used this much CPU time.
func (o *observer) interval(cpu time.Duration) time.Duration {
	if o.isUrgent != nil && o.isUrgent() {
		return recheckInterval
	}
	if o.last().err != nil {
		return o.minInterval
	}
	least := o.minInterval
	if o.last().ServicesError != "" || slices.ContainsFunc(o.last().Stores, quorum.Store.IsDisplaced) {
		least = min(least, recheckInterval)
	}
	return max(least, min(idleFactor*cpu, o.maxInterval))
}

// refresh returns the child's CPU time. After a failure it keeps the old data.
func (o *observer) refresh(ctx context.Context) time.Duration {
	if (o.isOff != nil && o.isOff(ctx)) || o.a.isPlainWorker() {
		o.latest.Store(nil)
		return 0
	}
	result, cpu, err := o.a.program.query(ctx, o.timeout, o.topic, "--dir", o.a.dir)
	if ctx.Err() != nil {
		return cpu
	}
	if o.fails.isNew(err) {
		o.a.log.Warn("a background read failed", "look", o.topic, "err", err)
	}
	if err != nil {
		result = result.mergeOlder(o.last().Observed)
	}
	result.Data = cmp.Or(result.Data, o.last().Data)
	o.latest.Store(&observation{result, err})
	o.a.watcher.wake()
	return cpu
}

// errorLatch lets a repeated failure be logged only once.
type errorLatch struct{ failed atomic.Bool }

// isNew reports whether err is the first error since the last success.
func (o *errorLatch) isNew(err error) bool {
	return !o.failed.Swap(err != nil) && err != nil
}
