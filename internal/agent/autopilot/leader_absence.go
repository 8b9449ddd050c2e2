package autopilot

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/await"
)

const (
	probeInterval = 3 * time.Second
	// maxProbeGap is the longest gap between two probes. After a longer one nobody knows
	// who was there in between.
	maxProbeGap = 30 * time.Second
	// detectionTimeout is how long the leader may take to notice a loss, with an election.
	detectionTimeout = time.Minute
)

// absence measures how long the ports of the other voters have been unreachable. It does not
// need the API, so it goes on counting during an election.
type absence struct {
	mu     sync.Mutex
	addrs  map[string]string // by node id
	since  timers            // of the unreachable ones
	probed time.Time
}

func (a *absence) setVoters(self string, voters []membership.Node) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.addrs = map[string]string{}
	for _, n := range voters {
		if n.ID != self {
			a.addrs[n.ID] = n.Addr
		}
		if since, unreachable := a.since[n.ID]; unreachable && n.Reachable && time.Since(since) > detectionTimeout {
			a.since[n.ID] = time.Now() // it takes part: only the probes fail
		}
	}
}

// watch probes until ctx is done. It signals when a voter has gone or come back.
func (a *absence) watch(ctx context.Context, network Network, changed chan<- struct{}) {
	for await.Sleep(ctx, probeInterval) == nil {
		before, began := a.present(), time.Now()
		a.record(began, a.probe(ctx, network))
		if !slices.Equal(before, a.present()) {
			select {
			case changed <- struct{}{}:
			default:
			}
		}
	}
}

// probe returns the ids of the unreachable voters.
func (a *absence) probe(ctx context.Context, network Network) (unreachable []string) {
	var ids, addrs []string
	a.mu.Lock()
	for id, addr := range a.addrs {
		ids, addrs = append(ids, id), append(addrs, addr)
	}
	a.mu.Unlock()
	for i, r := range network.ProbeQuietly(ctx, addrs) {
		if r.Reach(ids[i]) != quorum.Reachable {
			unreachable = append(unreachable, ids[i])
		}
	}
	return unreachable
}

// record notes who was unreachable at that time. A manager that reaches no majority may be the
// one that is away, so its count starts again.
func (a *absence) record(at time.Time, unreachable []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	voters := len(a.addrs) + 1
	if at.Sub(a.probed) > maxProbeGap || voters-len(unreachable) < quorum.Majority(voters) {
		a.since = nil
	}
	a.since, a.probed = a.since.keep(at, unreachable), at
}

// away returns 0 for a voter that answers.
func (a *absence) away(id string) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	away := a.since.elapsed(id)
	if time.Since(a.probed) > maxProbeGap {
		return min(away, time.Nanosecond)
	}
	return away
}

func (a *absence) present() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(a.addrs)), func(id string) bool { return !a.since[id].IsZero() })
}

// timers say since when conditions hold, by their names.
type timers map[string]time.Time

// keep returns the timers of the conditions that hold now. New ones start at now.
func (t timers) keep(now time.Time, conditions []string) timers {
	next := timers{}
	for _, name := range conditions {
		next[name] = now
		if since, ok := t[name]; ok {
			next[name] = since
		}
	}
	return next
}

// elapsed returns 0 only if the condition does not hold.
func (t timers) elapsed(name string) time.Duration {
	since, ok := t[name]
	if !ok {
		return 0
	}
	return max(time.Since(since), time.Nanosecond)
}
