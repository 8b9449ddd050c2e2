package e2e

import (
	"context"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/ops/backup"
)

const (
	// rollCost is how much longer a rolling cold backup may take than to stop, start
	// and unlock the same managers one after another, until each is reachable again.
	// A busy machine stretches what is computed more than what is waited for: there
	// it may be rollBusy. The best of rollPairs counts.
	rollCost  = 1.3
	rollBusy  = 2
	rollPairs = 3
)

// TestRollSpeed measures a rolling cold backup of seven managers by their
// agents, beside what nobody can save of it.
func TestRollSpeed(t *testing.T) {
	tier.Need(t, tier.Matrix)
	f := newLoneFixture(t, lab.Options{Managers: 7, Autolock: true})
	f.populate("m1")
	a := f.agents()
	a.configure(onDemand)
	a.startAgent(a.managers()...)
	best := math.Inf(1)
	for n := 0; n < rollPairs && best > rollCost; n++ {
		f.wantAllUp()
		bare := f.bareRoll()
		f.wantAllUp()
		best = min(best, float64(f.timedRoll())/float64(bare))
		t.Logf("bare %v; at best %.2f of it", bare.Round(100*time.Millisecond), best)
	}
	if best > rollBusy {
		t.Errorf("a rolling backup takes %.2f times what is bare", best)
	}
}

func (f *fixture) timedRoll() time.Duration {
	f.Helper()
	begin := time.Now()
	var r backup.RollResult
	f.decode(f.on("m1", "backup", "--all", "--lock-wait", "1m", "-o", "json"), &r)
	took := time.Since(begin)
	for _, m := range r.Managers {
		f.Logf("%s: %v, of them down %v", m.Hostname, m.Took.Round(time.Millisecond), m.Down.Round(time.Millisecond))
	}
	f.Logf("a rolling backup took %v", took.Round(100*time.Millisecond))
	return took
}

// bareRoll takes the leader last, as a roll does.
func (f *fixture) bareRoll() time.Duration {
	f.Helper()
	leader := f.leader()
	begin := time.Now()
	for _, name := range slices.Concat(f.others(leader), []string{leader}) {
		f.bareRestart(name)
	}
	return time.Since(begin)
}

func (f *fixture) bareRestart(name string) {
	f.Helper()
	id := f.nodeID(name)
	f.stop(name)
	f.start(name)
	c, err := engine.Connect(f.node(name).DockerHost(), engine.Options{})
	f.check(err)
	defer c.Close()
	ctx, cancel := context.WithTimeout(f.Context(), longestWait)
	defer cancel()
	f.check(c.Unlock(ctx, f.unlockKey()))
	f.check(c.WaitReachable(ctx, id))
}
