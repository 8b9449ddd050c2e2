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
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
)

const (
	probeInterval = 3 * time.Second
	// maxProbeGap is the longest gap between two probes. After a longer gap, it is unknown which
	// voters were reachable in between.
	maxProbeGap = 30 * time.Second
	// detectionTimeout is how long the leader may take to notice a loss, including an election.
	detectionTimeout = time.Minute
	// absenceMemory is how long the last absence of a node is remembered.
	absenceMemory = 7 * 24 * time.Hour
)

// absence measures how long the ports of the other voters have been unreachable, and how long the
// voters have been healthy. Its probes do not need the API, so they continue during an election.
type absence struct {
	mu    sync.Mutex
	self  string
	addrs map[string]string // keyed by node ID, like the other maps
	since timers            // when each voter became unreachable
	// Results of the last probe: taken lists the voters at whose address another node answered, and
	// missed lists the absent voters.
	taken, missed []string
	healthy       timers
	lastAbsent    timers
	probed        time.Time
}

func (a *absence) setVoters(self string, voters []membership.Node) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.self = self
	a.addrs = map[string]string{}
	for _, n := range voters {
		if n.ID != self {
			a.addrs[n.ID] = n.Addr
		}
		if since, unreachable := a.since[n.ID]; unreachable && n.Reachable && !slices.Contains(a.taken, n.ID) && time.Since(since) > detectionTimeout {
			a.since[n.ID] = time.Now() // it participates in raft: only the probes fail
		}
	}
}

// watch probes until ctx is done. It signals the first result, and each change in a voter's
// reachability.
func (a *absence) watch(ctx context.Context, network Network, changed chan<- struct{}) {
	for await.Sleep(ctx, probeInterval) == nil {
		a.mu.Lock()
		first := time.Since(a.probed) > maxProbeGap
		a.mu.Unlock()
		before := a.present()
		began := time.Now()
		a.record(began, a.probe(ctx, network))
		if first || !slices.Equal(before, a.present()) {
			select {
			case changed <- struct{}{}:
			default:
			}
		}
	}
}

// probe returns the IDs of the unreachable voters.
func (a *absence) probe(ctx context.Context, network Network) (unreachable []string) {
	var ids, addrs []string
	a.mu.Lock()
	for id, addr := range a.addrs {
		ids = append(ids, id)
		addrs = append(addrs, addr)
	}
	a.mu.Unlock()
	var taken []string
	for i, r := range network.ProbeQuietly(ctx, addrs) {
		if r.Reach(ids[i]) == quorum.Reachable {
			continue
		}
		unreachable = append(unreachable, ids[i])
		if r.Err == nil && r.Answer.Role == nodecert.ManagerRole {
			taken = append(taken, ids[i])
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.taken = taken
	return unreachable
}

// record notes which voters were unreachable at that time. A manager that reaches no majority may
// itself be isolated, so its timers restart, and its own side of the partition counts as absent.
func (a *absence) record(at time.Time, unreachable []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	voters := len(a.addrs) + 1
	absent := unreachable
	cutOff := voters-len(unreachable) < quorum.Majority(voters)
	if cutOff {
		absent = slices.DeleteFunc(append(slices.Collect(maps.Keys(a.addrs)), a.self), func(id string) bool { return slices.Contains(unreachable, id) })
	}
	if cutOff || at.Sub(a.probed) > maxProbeGap {
		a.since, a.healthy = nil, timers{}.keep(at, slices.Collect(maps.Keys(a.healthy)))
	}
	for _, id := range absent {
		delete(a.healthy, id)
		if slices.Contains(a.missed, id) { // a single probe may only have been slow
			a.markAbsent(id, at)
		}
	}
	a.missed = absent
	a.since = a.since.keep(at, unreachable)
	a.probed = at
}

func (a *absence) markAbsent(id string, at time.Time) {
	if a.lastAbsent == nil {
		a.lastAbsent = timers{}
	}
	a.lastAbsent[id] = at
}

// excuse forgets an absence that the autopilot has caused.
func (a *absence) excuse(id string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.lastAbsent, id)
}

// assess adds the results of the probes and of earlier views to the nodes. A view without nodes is a
// gap in the evidence.
func (a *absence) assess(v *membership.View) {
	for i := range v.Nodes {
		v.Nodes[i].UnreachableFor = a.unreachableFor(v.Nodes[i].ID)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	var healthy []string
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.Voter && n.Down && slices.Contains(a.taken, n.ID) {
			n.Displaced = true
			n.Reachable = false
		}
		open := v.Journal.Promotion
		switch {
		case open != nil && open.ID == n.ID:
			delete(a.lastAbsent, n.ID)
		case n.Down && !n.Voter:
			a.markAbsent(n.ID, now)
		}
		if v.IsHealthy(*n) && now.Sub(a.probed) <= maxProbeGap {
			healthy = append(healthy, n.ID)
		}
	}
	a.healthy = a.healthy.keep(now, healthy)
	maps.DeleteFunc(a.lastAbsent, func(_ string, at time.Time) bool { return now.Sub(at) > absenceMemory })
	for i := range v.Nodes {
		n := &v.Nodes[i]
		n.Healthy, n.LastAbsent = a.healthy.elapsed(n.ID), a.lastAbsent.elapsed(n.ID)
	}
}

// unreachableFor returns 0 for a reachable voter.
func (a *absence) unreachableFor(id string) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	elapsed := a.since.elapsed(id)
	if time.Since(a.probed) > maxProbeGap {
		return min(elapsed, time.Nanosecond)
	}
	return elapsed
}

func (a *absence) present() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(a.addrs)), func(id string) bool { return !a.since[id].IsZero() })
}

// timers maps the name of a condition to the time at which it became true.
type timers map[string]time.Time

// keep returns the timers of the conditions that are true. New timers start at now.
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

// elapsed returns 0 only if the condition is false.
func (t timers) elapsed(name string) time.Duration {
	since, ok := t[name]
	if !ok {
		return 0
	}
	return max(time.Since(since), time.Nanosecond)
}
