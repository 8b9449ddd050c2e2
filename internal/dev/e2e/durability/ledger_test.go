package durability_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// TestNoWriteIsLost repeatedly kills managers under load at random times, and recovers the swarm with
// each method in turn. No acknowledged write may be lost. Each failure leaves a log that must contain
// all such writes by raft's guarantees, regardless of how swarmdr reads it.
func TestNoWriteIsLost(t *testing.T) {
	tier.Need(t, tier.E2E)
	cases, rounds := ledgerSwarms(labtest.Engines(t))
	e2e.OnEach(t, cases, func(t *testing.T, c e2e.SwarmCase) { fallAndRecover(t, c, (rounds+len(cases)-1)/len(cases)) })
}

// ledgerSwarms returns the swarms and their total number of rounds.
func ledgerSwarms(engines []string) (swarms []e2e.SwarmCase, rounds int) {
	for i, engine := range engines {
		for _, autolock := range []bool{true, false} {
			if e2e.InMatrix() || autolock == (i == len(engines)-1) && i != 0 {
				swarms = append(swarms, e2e.SwarmCase{Engine: engine, Autolock: autolock})
			}
		}
	}
	if e2e.InMatrix() {
		return swarms, 200
	}
	return swarms, 10
}

// ledgerRun is a swarm that fails repeatedly.
type ledgerRun struct {
	*e2e.Fixture
	ledger *ledger
	rand   *rand.Rand
	round  int
	seen   ledgerSeen
}

// ledgerSeen counts the cases that the rounds covered.
type ledgerSeen struct {
	falls               map[string]int
	leaders, others, up int // survivors
	longest             time.Duration
}

func fallAndRecover(t *testing.T, c e2e.SwarmCase, rounds int) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	r := &ledgerRun{Fixture: e2e.NewFixture(t, c.Lab(3, 0)), ledger: newLedger(), rand: rand.New(rand.NewPCG(seed, seed))}
	r.seen.falls = map[string]int{}
	r.SetRaft("m1", hotRaft)
	begin := time.Now()
	for ; r.round < rounds && !t.Failed(); r.round++ {
		r.one()
	}
	writes, failed := r.ledger.counts()
	t.Logf("%d rounds in %v, the longest recovery %v: %v; %d survivors had led, %d had not, %d were not killed themselves; %d writes were acknowledged, %d were not",
		r.round, time.Since(begin).Round(time.Second), r.seen.longest.Round(time.Millisecond), r.seen.falls, r.seen.leaders, r.seen.others, r.seen.up, writes, failed)
	if writes == 0 || r.seen.leaders == 0 || r.seen.others == 0 {
		t.Error("nothing was put to the test")
	}
}

// one runs a round: it fails the swarm under load, recovers it, and checks every write that was
// acknowledged since the first round.
func (r *ledgerRun) one() {
	r.Helper()
	leader := r.Leader()
	before := r.writes()
	stop := r.writers()
	r.acknowledged(before, 20)
	r.pause(500)
	fall := falls[r.round%len(falls)]
	survivor := fall.of(r, leader)
	stop()
	r.count(fall.name, survivor == leader)
	if fall.up && r.rand.IntN(8) > 0 { // a leader takes half a minute to step down
		r.Kill(survivor)
	} else if fall.up {
		r.seen.up++
	}
	begin := time.Now()
	r.recover(survivor)
	took := time.Since(begin)
	r.seen.longest = max(r.seen.longest, took)
	lives := r.ledger.now()
	for _, lost := range missing(lives, lives, r.labels(survivor)) {
		r.Errorf("round %d, %s, %s survived, leader was %s: %s", r.round, fall.name, survivor, leader, lost)
	}
	r.Logf("round %d: %s, %s survived, leader was %s, recovered in %v, %d writes", r.round, fall.name, survivor, leader, took.Round(time.Millisecond), r.writes()-before)
}

func (r *ledgerRun) count(fall string, led bool) {
	r.seen.falls[fall]++
	if led {
		r.seen.leaders++
	} else {
		r.seen.others++
	}
}

// recover restores three managers from the survivor. The others have lost their disks.
func (r *ledgerRun) recover(survivor string) {
	r.Helper()
	others := r.Others(survivor)
	r.Renew(others...)
	method := []string{"force-new-cluster", "rebuild"}[r.round%2]
	flags := r.RecoverFlags(e2e.SwarmCase{Method: method}, others)
	r.On(survivor, append([]string{"recover", "run", "--confirm", r.Plan(survivor, flags).Token}, flags...)...)
	aside, err := filepath.Glob(r.Node(survivor).DataRoot() + "/swarm.swarmdr-old-*")
	r.Check(err)
	if len(aside) != 1 {
		r.Errorf("kept directories: %v", aside)
	}
	for _, dir := range aside {
		r.Check(os.RemoveAll(dir))
	}
}

// labels looks up the turn label of objects through dockerd.
func (r *ledgerRun) labels(node string) func(raftlog.Kind, string) (string, bool) {
	all := r.ObjectsFromAPI(node)
	return func(kind raftlog.Kind, id string) (string, bool) {
		o, ok := all[fmt.Sprintf("%s %s", kind, id)]
		return o.Labels[turnLabel], ok
	}
}

func (r *ledgerRun) writes() int {
	n, _ := r.ledger.counts()
	return n
}

// acknowledged waits until so many more writes are acknowledged.
func (r *ledgerRun) acknowledged(since, more int) {
	r.Helper()
	r.WaitFor(fmt.Sprintf("%d more writes are acknowledged", more), func() bool { return r.writes() >= since+more })
}

// pause sleeps for a random time of at most maxMillis milliseconds.
func (r *ledgerRun) pause(maxMillis int) {
	time.Sleep(time.Duration(r.rand.IntN(maxMillis+1)) * time.Millisecond)
}

// oneOf returns a random name.
func (r *ledgerRun) oneOf(names []string) string { return names[r.rand.IntN(len(names))] }
