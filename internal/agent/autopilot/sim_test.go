package autopilot

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed of the simulation")
	seedCount = flag.Uint64("seeds", 0, "how many seeds run; the default depends on the tier")
	trace     = flag.Bool("events", false, "print the faults, and what the pilots do")
)

const (
	quickSeeds, e2eSeeds, soakSeeds = 10, 150, 20000

	simReplaceAfter, simCooldown, simInterval = time.Minute, 90 * time.Second, 10 * time.Second
	// quietTime without a step shows that no further step follows.
	quietTime = simCooldown + 2*simInterval
	// stallTimeout is how long the autopilot may do nothing and report nothing. The documented time is
	// replace_after, the cooldown and three minutes. The rest lets a pause or a lease expire.
	stallTimeout = simReplaceAfter + simCooldown + 3*time.Minute + longestPause
)

// TestSimulation runs the real pilots against a fakeSwarm whose faults a seed chooses.
func TestSimulation(t *testing.T) {
	tier.Need(t, tier.Quick)
	count := *seedCount
	if count == 0 {
		count = quickSeeds
		if tier.Now() == tier.Soak {
			count = soakSeeds
		} else if tier.Now() >= tier.E2E {
			count = e2eSeeds
		}
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(800))
	dir := t.TempDir()
	var all []uint64
	for i := range count {
		all = append(all, *firstSeed+i)
	}
	if *seedCount == 0 && count == quickSeeds {
		all = append(all, 12, 16, 21, 27, 32, 33, 38, 40, 52, 71, 86) // each detects a revert in internal/dev/README.md
	}
	if *seedCount == 0 {
		// Each of these has found a bug in the autopilot, the model or the oracle.
		all = append(all, 700524, 700646, 934657, 935112, 935615, 936981, 938657, 941544, 944188, 948019, 948133, 949763, 949920)
	}
	for _, seed := range all {
		ok := t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { newWorld(t, seed, filepath.Join(dir, fmt.Sprint(seed))).run() })
		})
		if !ok {
			t.Errorf("to repeat it: go test ./internal/agent/autopilot -run TestSimulation -seed %d -seeds 1 -events", seed)
		}
	}
}

// world is one run. Its goroutine holds the lock of the swarm, except while time passes.
type world struct {
	*fakeSwarm
	*rand.Rand
	oracle
	wanted   int
	machines []*fakeHost // the hosts, without the nodes that they left behind
	agents   map[*fakeHost]context.CancelFunc
	running  sync.WaitGroup
	tasks    []*task
	// noVote has the hosts that pass every check, and still get no vote.
	noVote map[*fakeHost]bool
	// later contains the events scheduled for future seconds. stormy is false once fault injection has
	// stopped.
	later  map[int][]func()
	second int
	stormy bool
	// traps apply to the next writes of the pilots. operating is true if the caller is an operator.
	traps     []trap
	operating bool
}

func newWorld(t *testing.T, seed uint64, dir string) *world {
	w := &world{
		fakeSwarm: newFakeSwarm(t), Rand: rand.New(rand.NewPCG(seed, 0)), oracle: newOracle(),
		agents: map[*fakeHost]context.CancelFunc{}, noVote: map[*fakeHost]bool{}, later: map[int][]func(){},
	}
	w.electionTime, w.downDelay, w.around, w.changed = 10*time.Second, 15*time.Second, w.intercept, w.checkChange
	w.wanted = pick(w, 3, 3, 3, 5)
	managers, zones := w.wanted+pick(w, -1, 0, 0, 0, 1, 2, 2), pick(w, "", "ab", "ab", "abc", "abc")
	for i := range max(managers, w.wanted) + w.IntN(3) {
		name := fmt.Sprint("m", i+1)
		if i >= managers {
			name = fmt.Sprint("w", i+1-managers)
		}
		c := config.Default()
		c.StateDir, c.Agent.Listen, c.Agent.Interval = filepath.Join(dir, name), ":2378", config.Duration(simInterval)
		c.Autopilot.Mode, c.Autopilot.Managers = "act", w.wanted
		c.Autopilot.ReplaceAfter, c.Autopilot.Cooldown = config.Duration(simReplaceAfter), config.Duration(simCooldown)
		h := w.addConfigured(name, c)
		h.promoted, h.restartTime = func() {}, 20*time.Second // tick gives it the vote
		if zones != "" {
			setLabel(h, c.ZoneLabel, string(pick(w, []rune(zones)...)))
		}
		if !h.voter {
			w.spoil(h)
		}
		w.tracef("%s has the labels %v", name, h.spec.Labels)
	}
	w.machines, w.leader = slices.Clone(w.hosts), w.hosts[0]
	for range pick(w, 0, 0, 1, 2) {
		w.deploy()
	}
	return w
}

func (w *world) run() {
	w.mu.Lock()
	defer func() {
		for _, stop := range w.agents {
			stop()
		}
		w.mu.Unlock()
		w.running.Wait()
	}()
	w.tracef("%d managers are wanted", w.wanted)
	w.stormy = true
	if len(w.voters()) > w.wanted && w.oneIn(2) { // before the first retirement
		w.pass(5 + w.IntN(20))
		w.flap(pick(w, w.machines...))
	}
	for range 1 + w.IntN(6) {
		w.pass(pick(w, 2, 10, 30, 60, 90) + w.IntN(10))
		w.fault()
	}
	w.pass(w.IntN(120))
	w.calm()
	w.settle(w.explained, "a manager does not report what is wrong")
	if w.hasShape() {
		return
	}
	w.repair()
	w.settle(w.hasShape, "the swarm does not reach its shape after the repair")
}

// settle lets time pass until a condition has held for quietTime without a step.
func (w *world) settle(condition func() bool, failure string) {
	began := time.Now()
	for failed := began; min(time.Since(failed), time.Since(w.lastStep)) < quietTime; w.pass(5) {
		if condition() {
			continue
		}
		failed = time.Now()
		if min(time.Since(began), time.Since(w.lastStep)) > stallTimeout {
			w.t.Fatalf("%s:\n%s", failure, w.describe())
		}
	}
}

func (w *world) pass(seconds int) {
	for range seconds {
		w.tick()
		w.unlocked(func() { time.Sleep(time.Second) })
		if w.t.Failed() {
			w.t.FailNow()
		}
		w.second++
		for _, do := range w.later[w.second] {
			do()
		}
	}
}

func (w *world) unlocked(do func()) {
	w.mu.Unlock()
	defer w.mu.Lock()
	do()
}

func (w *world) after(seconds int, do func()) {
	w.later[w.second+seconds] = append(w.later[w.second+seconds], do)
}

// tick simulates one second of dockerd and systemd on all hosts.
func (w *world) tick() {
	before := w.leader
	w.term = w.IntN(100)
	w.elect()
	if w.leader != before && w.leader != nil {
		w.tracef("%s leads", w.leader.name)
	}
	for _, h := range w.machines {
		if w.leader == nil || w.dials(h, w.leader) { // a new leader restarts the timeouts
			h.heartbeat = time.Now()
		}
		if h.listed && !h.voter && h.spec.Role == swarm.NodeRoleManager && w.canJoinRaft(h) {
			w.tracef("%s gets a vote", h.name)
			h.voter = true
		}
		if h.down || h.agentDown {
			w.stopAgent(h)
		} else if w.agents[h] == nil {
			w.startAgent(h)
		}
	}
	w.schedule()
	w.recordLinks()
}

func (w *world) canJoinRaft(h *fakeHost) bool {
	return w.linked(h, w.leader) && !w.noVote[h] && !h.firewalled && h.advertised == "" &&
		(h.joinAddr == "" || w.dials(h, w.managerAt(h.joinAddr)))
}

func (w *world) startAgent(h *fakeHost) {
	log := slog.DiscardHandler
	if *trace {
		log = pilotLog{log, w, h.name}
	}
	ctx, stop := context.WithCancel(w.t.Context())
	pilot, delay := w.newPilot(h, log), time.Duration(1+w.Int64N(int64(time.Second)-1))
	h.pilot, w.agents[h] = pilot, stop
	w.running.Go(func() {
		time.Sleep(delay)  // no two agents wake at the same time, so a seed always has the same result
		_ = pilot.Run(ctx) // always returns nil
	})
}

func (w *world) stopAgent(h *fakeHost) {
	if stop := w.agents[h]; stop != nil {
		stop()
		delete(w.agents, h)
	}
}

func (w *world) tracef(format string, args ...any) {
	if *trace {
		fmt.Fprintf(os.Stdout, "%s %s\n", time.Now().UTC().Format("04:05.000"), fmt.Sprintf(format, args...))
	}
}

// pilotLog adds the log of a pilot to the trace.
type pilotLog struct {
	slog.Handler
	w    *world
	host string
}

func (pilotLog) Enabled(context.Context, slog.Level) bool { return true }

func (l pilotLog) Handle(_ context.Context, r slog.Record) error {
	r.Attrs(func(a slog.Attr) bool {
		r.Message += ": " + a.Value.String()
		return true
	})
	l.w.tracef("    %s: %s", l.host, r.Message)
	return nil
}

func (w *world) oneIn(n int) bool { return w.IntN(n) == 0 }

func pick[T any](w *world, from ...T) T { return from[w.IntN(len(from))] }
