package e2e

import (
	"testing"
	"time"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
)

// TestBackupLease: a cold backup takes the swarm's lease even outside a rolling backup.
func TestBackupLease(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, installedFirst(t), autolockFirst, func(t *testing.T, c swarmCase) {
		f := newSharedFixture(t, c)
		rounds := 5
		if inMatrix() {
			rounds = 20
		}
		t.Run("at the same instant", func(t *testing.T) { f.with(t).testColdTogether(rounds) })
		t.Run("held", func(t *testing.T) { f.with(t).testColdWhileHeld() })
		t.Run("holder wants this manager", func(t *testing.T) { f.with(t).testColdGivesWay() })
		t.Run("killed", func(t *testing.T) { f.with(t).testColdKilled() })
		t.Run("killed, and its lease expires", func(t *testing.T) { f.with(t).testColdAfterDeath() })
	})
}

// testColdTogether backs up two of three managers, each pair in turn, and so the
// leader too.
func (f *fixture) testColdTogether(rounds int) {
	for round := range rounds {
		f.wantAllUp()
		two := f.others(f.managers()[round%3])
		w := f.watch()
		var down int64
		var all []*running
		for _, name := range two {
			all = append(all, f.begin(name, f.backupArgs("--lock-wait", "10m")...))
		}
		for _, c := range all {
			c.wantDone()
			var m manifest
			f.decode(c.out.String(), &m)
			down += m.DownMS
		}
		w.end(1, two...)
		f.Logf("round %d: %v were down for %d ms together", round, two, down)
	}
	if h := f.held("m1"); !h.Free() {
		f.Errorf("the lease is still held: %v", h)
	}
}

func (f *fixture) takeLease(node, purpose string) *lease.Lease {
	f.Helper()
	c, err := engine.Connect(f.node(node).DockerHost(), engine.Options{})
	f.check(err)
	f.Cleanup(func() { c.Close() })
	l, err := lease.Acquire(f.Context(), c, lease.Options{Owner: f.nodeID(node), Host: node, Purpose: purpose, TTL: lease.TTLRaised})
	f.check(err)
	return l
}

// testColdWhileHeld: a backup that does not wait names the holder of the lease. A hot backup needs no
// lease.
func (f *fixture) testColdWhileHeld() {
	f.wantAllUp()
	w := f.watch()
	l := f.takeLease("m3", "a test")
	f.wantExit(3, "the lease is held by m3 for a test since", "m1", f.backupArgs()...)
	f.wantExit(3, "the lease is held by m3 for a test since", "m1", f.backupArgs("--lock-wait", "2s")...)
	f.backup("m1", "--mode", "hot")
	f.wantNothingLeft("m1")
	w.end(0)
	f.check(l.Release(f.Context()))
	f.backup("m1")
}

// testColdGivesWay: a backup that waits for the lease does not block the holder from backing up the
// same manager.
func (f *fixture) testColdGivesWay() {
	f.wantAllUp()
	l := f.takeLease("m3", "a test")
	waiting := f.begin("m2", f.backupArgs("-v", "--lock-wait", "10m")...)
	waiting.says("waiting: the lease is held by m3")
	f.check(l.Raise(f.Context(), f.nodeID("m2"), lease.TTLRaised))
	f.backup("m2", "--lease", l.Token().String(), "--lock-wait", "1m")
	f.check(l.Release(f.Context()))
	waiting.wantDone()
}

// testColdKilled kills a backup while dockerd is down. Backups on other managers report its lease, and
// the next backup on the same manager does not wait.
func (f *fixture) testColdKilled() {
	f.wantAllUp()
	f.killBackup("m2", 500*time.Millisecond, false)
	f.wantRecalled("m2")
	f.wantExit(3, "the lease is held by m2 for a cold backup", "m1", f.backupArgs()...)
	begin := time.Now()
	f.backup("m2")
	if took := time.Since(begin); took > lease.TTLRaised-time.Minute {
		f.Errorf("it took %v: was the lease waited for?", took)
	}
	if h := f.held("m1"); !h.Free() {
		f.Errorf("the lease is still held: %v", h)
	}
}

// testColdAfterDeath: the lease of a killed backup expires.
func (f *fixture) testColdAfterDeath() {
	tier.Need(f, tier.Matrix) // it waits for five minutes
	f.wantAllUp()
	f.killBackup("m2", 500*time.Millisecond, false)
	killed := time.Now()
	f.wantRecalled("m2")
	f.backup("m1", "--lock-wait", "10m")
	if took := time.Since(killed); took < lease.TTLRaised-10*time.Second {
		f.Errorf("taken over after %v", took)
	}
}

// TestBackupOfTheOnlyManager checks that the backup writes nothing to the swarm.
func TestBackupOfTheOnlyManager(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newFixture(t, lab.Options{Managers: 1, Autolock: true})
	f.wantExit(3, "it is the only manager", "m1", f.backupArgs()...)
	m := f.backup("m1", "--allow-outage")
	c := f.client("m1")
	defer c.Close()
	configs, err := c.ConfigList(f.Context(), client.ConfigListOptions{})
	f.check(err)
	if len(configs.Items) != 0 || m.Contents.Objects["config"] != 0 {
		f.Errorf("configs %v, in the snapshot %d", configs.Items, m.Contents.Objects["config"])
	}
}
