package replacement

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// TestSequences plays seeded events in virtual time. Run one seed with -run TestSequences/^N$.
func TestSequences(t *testing.T) {
	const seeds, length = 330, 60
	played := map[string]int{}
	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := newWorld(t, seed)
			for range length {
				event := events[w.IntN(len(events))]
				if hosts := w.all(func(h *machine) bool { return event.fits(w, h) }); len(hosts) > 0 {
					h := hosts[w.IntN(len(hosts))]
					w.history = append(w.history, fmt.Sprintf("%s %s: %s", w.now.Format(time.TimeOnly), h.name, event.name))
					played[event.name]++
					event.play(w, h)
					w.wait(2 * tick)
				}
			}
			played["seeds"]++
		})
	}
	for _, event := range events {
		if played["seeds"] == seeds && played[event.name] < seeds/10 {
			t.Errorf("the event %q has happened only %d times", event.name, played[event.name])
		}
	}
}

func newWorld(t *testing.T, seed uint64) *world {
	w := &world{Rand: rand.New(rand.NewPCG(seed, 0)), t: t, now: hour(0), hasAutolock: seed%2 == 0, recovered: map[string]bool{}}
	w.real = &swarm{timeline: workload.Fork{ID: workload.InitialTimeline}, roles: map[string]role{}}
	for range 1 + 2*w.IntN(3) {
		w.join(w.newHost(), voter)
	}
	for range w.IntN(3) {
		w.join(w.newHost(), worker)
	}
	w.wait(time.Minute)
	return w
}

// check has the two rules. A host that knows no running manager has only the store, in which a rehearsal during its own
// outage looks real.
func (w *world) check(h *machine, previous *Verdict) {
	reachesSwarm := w.works(h) || slices.ContainsFunc(h.managers, func(m *machine) bool { return m.swarm == w.real && w.works(m) && !m.presence.IsSilent() })
	switch {
	case w.isMember(h) && h.verdict != nil && reachesSwarm:
		w.fail("%s stands still in the only live swarm: %+v", h.name, *h.verdict)
	case h.hasLearnt && h.verdict == nil:
		w.fail("%s has dropped the verdict %+v with the evidence %+v", h.name, *previous, w.evidence(h))
	}
	if h.verdict != nil && !w.isMember(h) && (h.verdict.IsRemoved || w.recovered[h.verdict.Timeline]) {
		h.hasLearnt = true
	}
}

func (w *world) fail(format string, args ...any) {
	w.t.Fatalf("at %s, %s, after\n%s", w.now.Format(time.TimeOnly), fmt.Sprintf(format, args...), strings.Join(w.history, "\n"))
}

func anyHost(*world, *machine) bool { return true }

func isOff(_ *world, h *machine) bool { return !h.isOn }

func isRealVoter(w *world, h *machine) bool { return w.isMember(h) && h.role() == voter }

func isRecoverable(w *world, h *machine) bool { return isRealVoter(w, h) && !w.isStoreDown }

// isHealthy leaves out the documented limit: a rehearsal during an outage looks real.
func isHealthy(w *world, h *machine) bool { return isRecoverable(w, h) && w.works(h) }

func canChange(w *world, h *machine) bool {
	return w.isMember(h) && w.hasLeader(w.real) && (h.role() != voter || !h.isOn || len(w.voters(w.real)) > 2)
}

var events = []struct {
	name string
	fits func(*world, *machine) bool
	play func(*world, *machine)
}{
	{"power off", anyHost, func(w *world, h *machine) { w.power(false, h) }},
	{"power on", isOff, func(w *world, h *machine) { w.power(true, h) }},
	{"power cut", anyHost, func(w *world, _ *machine) {
		w.power(false, w.hosts...)
		w.wait(2 * time.Minute)
		w.power(true, w.hosts...)
	}},
	{"short failure of the store", isRecoverable, func(w *world, _ *machine) {
		w.isStoreDown = true
		w.wait(2 * tick)
		w.isStoreDown = false
	}},
	{"the store fails or returns", anyHost, func(w *world, _ *machine) {
		w.wait(listingInterval)
		w.isStoreDown = !w.isStoreDown && w.IntN(2) == 0
	}},
	{"demotion", canChange, func(w *world, h *machine) { w.real.roles[h.nodeID] = worker }},
	{"demotion and promotion", canChange, func(w *world, h *machine) { w.real.roles[h.nodeID] = awaitsVote }},
	{"removal", canChange, func(w *world, h *machine) { delete(w.real.roles, h.nodeID) }},
	{"force-new-cluster", isHealthy, (*world).forceNewCluster},
	{"recovery on a survivor", isRecoverable, func(w *world, h *machine) { w.recoverOn(h, h.nodeID) }},
	{"recovery on a new host", isRecoverable, func(w *world, h *machine) { w.recoverOn(w.newHost(), h.nodeID) }},
	{"rehearsal", isHealthy, func(w *world, _ *machine) { w.fork() }},
	{"undone move", func(w *world, h *machine) bool { return isHealthy(w, h) && len(w.voters(w.real)) == 1 }, (*world).undoMove},
	{"rejoin", func(w *world, h *machine) bool { return h.isOn && h.hasLearnt && w.hasLeader(w.real) }, func(w *world, h *machine) {
		w.join(h, []role{worker, voter, voter}[w.IntN(3)])
	}},
	{"retirement", func(_ *world, h *machine) bool { return h.isOn && h.hasLearnt }, func(w *world, h *machine) {
		w.power(false, h)
		w.hosts = w.all(func(other *machine) bool { return other != h })
	}},
}

func (w *world) forceNewCluster(survivor *machine) {
	for _, h := range w.voters(w.real) {
		if h != survivor {
			w.real.roles[h.nodeID] = awaitsVote
		}
	}
}

// recoverOn keeps some of the workers, and points them to the new manager.
func (w *world) recoverOn(first *machine, nodeID string) {
	old := w.all(w.isMember)
	w.power(false, append(old, first)...)
	w.wait(2 * time.Minute)
	next := &swarm{timeline: w.fork(), roles: map[string]role{nodeID: voter}}
	w.real = next
	w.recovered[next.timeline.ID] = true
	first.nodeID = nodeID
	first.swarm = next
	first.managers = nil
	w.power(true, first)
	for _, h := range old {
		if h.isWorker && w.IntN(2) == 0 {
			next.roles[h.nodeID] = worker
			h.swarm = next
			h.managers = []*machine{first}
		}
	}
}

func (w *world) undoMove(h *machine) {
	w.power(false, h)
	w.wait(2 * time.Minute)
	w.fork()
	h.accepted = w.now
	w.accepted = map[string]time.Time{w.real.timeline.ID: w.now}
	w.power(true, h)
}
