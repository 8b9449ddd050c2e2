package backups_test

import (
	"testing"
	"time"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
)

// TestBackupLease: a cold backup takes the swarm's lease even outside a rolling backup.
func TestBackupLease(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewSharedFixture(t, c)
		rounds := 5
		if e2e.InMatrix() {
			rounds = 20
		}
		t.Run("at the same instant", func(t *testing.T) { testColdTogether(f.With(t), rounds) })
		t.Run("held", func(t *testing.T) { testColdWhileHeld(f.With(t)) })
		t.Run("holder wants this manager", func(t *testing.T) { testColdGivesWay(f.With(t)) })
		t.Run("killed", func(t *testing.T) { testColdKilled(f.With(t)) })
		t.Run("killed, and its lease expires", func(t *testing.T) { testColdAfterDeath(f.With(t)) })
	})
}

// testColdTogether backs up two of three managers, each pair in turn, and so the
// leader too.
func testColdTogether(f *e2e.Fixture, rounds int) {
	for round := range rounds {
		f.WantAllUp()
		two := f.Others(f.Managers()[round%3])
		w := f.Watch()
		var down int64
		var all []*e2e.Running
		for _, name := range two {
			all = append(all, f.Begin(name, f.BackupArgs("--lock-wait", "10m")...))
		}
		for _, c := range all {
			c.WantDone()
			var m e2e.Manifest
			f.Decode(c.Out.String(), &m)
			down += m.DownMS
		}
		w.End(1, two...)
		f.Logf("round %d: %v were down for %d ms together", round, two, down)
	}
	if h := f.Held("m1"); !h.Free() {
		f.Errorf("the lease is still held: %v", h)
	}
}

// testColdWhileHeld: a backup that does not wait names the holder of the lease. A hot backup needs no
// lease.
func testColdWhileHeld(f *e2e.Fixture) {
	f.WantAllUp()
	w := f.Watch()
	l := f.TakeLease("m3", "a test")
	f.WantExit(3, "the lease is held by m3 for a test since", "m1", f.BackupArgs()...)
	f.WantExit(3, "the lease is held by m3 for a test since", "m1", f.BackupArgs("--lock-wait", "2s")...)
	f.Backup("m1", "--mode", "hot")
	f.WantNothingLeft("m1")
	w.End(0)
	f.Check(l.Release(f.Context()))
	f.Backup("m1")
}

// testColdGivesWay: a backup that waits for the lease does not block the holder from backing up the
// same manager.
func testColdGivesWay(f *e2e.Fixture) {
	f.WantAllUp()
	l := f.TakeLease("m3", "a test")
	waiting := f.Begin("m2", f.BackupArgs("-v", "--lock-wait", "10m")...)
	waiting.Says("waiting: the lease is held by m3")
	f.Check(l.Raise(f.Context(), f.NodeID("m2"), lease.TTLRaised))
	f.Backup("m2", "--lease", l.Token().String(), "--lock-wait", "1m")
	f.Check(l.Release(f.Context()))
	waiting.WantDone()
}

// testColdKilled kills a backup while dockerd is down. Backups on other managers report its lease, and
// the next backup on the same manager does not wait.
func testColdKilled(f *e2e.Fixture) {
	f.WantAllUp()
	killBackup(f, "m2", 500*time.Millisecond, false)
	f.WantRecalled("m2")
	f.WantExit(3, "the lease is held by m2 for a cold backup", "m1", f.BackupArgs()...)
	begin := time.Now()
	f.Backup("m2")
	if took := time.Since(begin); took > lease.TTLRaised-time.Minute {
		f.Errorf("it took %v: was the lease waited for?", took)
	}
	if h := f.Held("m1"); !h.Free() {
		f.Errorf("the lease is still held: %v", h)
	}
}

// testColdAfterDeath: the lease of a killed backup expires.
func testColdAfterDeath(f *e2e.Fixture) {
	tier.Need(f, tier.Matrix) // it waits for five minutes
	f.WantAllUp()
	killBackup(f, "m2", 500*time.Millisecond, false)
	killed := time.Now()
	f.WantRecalled("m2")
	f.Backup("m1", "--lock-wait", "10m")
	if took := time.Since(killed); took < lease.TTLRaised-10*time.Second {
		f.Errorf("taken over after %v", took)
	}
}

// TestBackupOfTheOnlyManager checks that the backup writes nothing to the swarm.
func TestBackupOfTheOnlyManager(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 1, Autolock: true})
	f.WantExit(3, "it is the only manager", "m1", f.BackupArgs()...)
	m := f.Backup("m1", "--allow-outage")
	c := f.Client("m1")
	defer c.Close()
	configs, err := c.ConfigList(f.Context(), client.ConfigListOptions{})
	f.Check(err)
	if len(configs.Items) != 0 || m.Contents.Objects["config"] != 0 {
		f.Errorf("configs %v, in the snapshot %d", configs.Items, m.Contents.Objects["config"])
	}
}
