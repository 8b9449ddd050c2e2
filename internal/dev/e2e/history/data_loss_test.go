package history_test

import (
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// maxLost is the RPO of `every: 1s`. Only make soak enforces it, because tests in other tiers share
// the processors.
const maxLost = 2 * time.Second

// TestDataLoss kills three managers under a writer, removes their disks, and recovers from the
// bucket alone.
func TestDataLoss(t *testing.T) {
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, func(t *testing.T, c e2e.SwarmCase) {
		t.Logf("lost: %v", newShippers(t, c, "1s").runTrial(nil))
	})
}

// TestDataLossTrials runs a hundred such trials, divided among the Docker Engine versions. Each trial destroys
// the swarm that the last one recovered, so one bucket contains many timelines of one cluster.
func TestDataLossTrials(t *testing.T) {
	tier.Need(t, tier.Soak)
	engines := labtest.Engines(t)
	var mu sync.Mutex
	var all []time.Duration
	t.Cleanup(func() { logLosses(t, all) })
	e2e.OnEngines(t, func(t *testing.T, c e2e.SwarmCase) {
		s := newShippers(t, c, "1s")
		var losses []time.Duration
		for len(losses)*len(engines) < 100 {
			losses = append(losses, s.runTrial(nil))
			t.Logf("trial %d: lost %v", len(losses), losses[len(losses)-1])
		}
		logLosses(t, losses)
		mu.Lock()
		defer mu.Unlock()
		all = append(all, losses...)
	})
}

func logLosses(t *testing.T, losses []time.Duration) {
	if n := len(losses); n > 0 {
		slices.Sort(losses)
		t.Logf("%d trials: lost %.2f s in the median, %.2f s at worst", n, losses[n/2].Seconds(), losses[n-1].Seconds())
	}
}

// runTrial runs one trial and returns the span of lost writes. If trouble is not nil, it runs while the
// writer writes through the follower.
func (s *shippers) runTrial(trouble func(s *shippers, leader, follower string)) time.Duration {
	s.Helper()
	leader := s.Leader()
	follower := s.Others(leader)[0]
	s.StartAgent(s.Managers()...)
	s.awaitShipped(s.Managers()...)
	stop := s.startWriter(follower)
	defer stop()
	s.awaitWrites(5)
	if trouble != nil {
		trouble(s, leader, follower)
		s.awaitWrites(5)
	}
	shipped := 0
	if tier.Now() < tier.Soak {
		shipped = s.awaitShipped(follower)
	} else {
		time.Sleep(maxLost) // so that a loss above maxLost is possible
	}
	time.Sleep(rand.N(time.Second))
	failure := s.destroyAll()
	stop()
	lost := s.measureLoss(s.recoverFromBucket(), failure, shipped)
	if tier.Now() == tier.Soak && lost > maxLost {
		s.Errorf("a write is missing that was acknowledged %v before the failure", lost)
	}
	return lost
}
