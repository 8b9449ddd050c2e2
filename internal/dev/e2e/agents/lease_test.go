package agents_test

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
)

// TestLeaseFence: a backup without a valid lease for a manager does not stop that manager.
func TestLeaseFence(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewSharedFixture(t, e2e.SwarmCase{Autolock: true})
	c, err := engine.Connect(f.Node("m1").DockerHost(), engine.Options{})
	f.Check(err)
	defer c.Close()
	w := f.Watch()
	f.WantExit(3, "the lease is lost: there is none", "m2", f.BackupArgs("--lease", "owner:nonce")...)
	f.WantExit(2, "expected OWNER:NONCE", "m2", f.BackupArgs("--lease", "owner")...)
	l, err := lease.Acquire(t.Context(), c, lease.Options{Owner: "owner", Host: "m1", Purpose: "a test", TTL: lease.TTLRaised})
	f.Check(err)
	f.WantExit(3, "the lease is lost: held by m1 for a test", "m2", f.BackupArgs("--lease", "owner:nonce")...)
	f.WantExit(3, "it was not taken to stop this manager", "m2", f.BackupArgs("--lease", l.Token().String())...)
	f.Check(l.Raise(t.Context(), f.NodeID("m3"), lease.TTLRaised))
	f.WantExit(3, "it was not taken to stop this manager", "m2", f.BackupArgs("--lease", l.Token().String())...)
	f.Check(l.Raise(t.Context(), f.NodeID("m2"), lease.TTLRaised))
	f.WantNothingLeft("m2")
	w.End(0)

	w = f.Watch()
	f.Backup("m2", "--lease", l.Token().String())
	w.End(1, "m2")
	f.Check(l.Release(t.Context()))
	f.WantExit(3, "the lease is lost: nobody holds it", "m2", f.BackupArgs("--lease", l.Token().String())...)
	f.WantExit(3, "the agent is unreachable", "m2", "backup", "--all")
}
