package e2e

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
)

// TestLeaseFence: a backup without a valid lease for a manager does not stop that manager.
func TestLeaseFence(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newSharedFixture(t, swarmCase{autolock: true})
	c, err := engine.Connect(f.node("m1").DockerHost(), engine.Options{})
	f.check(err)
	defer c.Close()
	w := f.watch()
	f.wantExit(3, "the lease is lost: there is none", "m2", f.backupArgs("--lease", "owner:nonce")...)
	f.wantExit(2, "expected OWNER:NONCE", "m2", f.backupArgs("--lease", "owner")...)
	l, err := lease.Acquire(t.Context(), c, lease.Options{Owner: "owner", Host: "m1", Purpose: "a test", TTL: lease.TTLRaised})
	f.check(err)
	f.wantExit(3, "the lease is lost: held by m1 for a test", "m2", f.backupArgs("--lease", "owner:nonce")...)
	f.wantExit(3, "it was not taken to stop this manager", "m2", f.backupArgs("--lease", l.Token().String())...)
	f.check(l.Raise(t.Context(), f.nodeID("m3"), lease.TTLRaised))
	f.wantExit(3, "it was not taken to stop this manager", "m2", f.backupArgs("--lease", l.Token().String())...)
	f.check(l.Raise(t.Context(), f.nodeID("m2"), lease.TTLRaised))
	f.wantNothingLeft("m2")
	w.end(0)

	w = f.watch()
	f.backup("m2", "--lease", l.Token().String())
	w.end(1, "m2")
	f.check(l.Release(t.Context()))
	f.wantExit(3, "the lease is lost: nobody holds it", "m2", f.backupArgs("--lease", l.Token().String())...)
	f.wantExit(3, "the agent is unreachable", "m2", "backup", "--all")
}

func (f *fixture) nodeID(node string) string {
	f.Helper()
	c, err := engine.Connect(f.node(node).DockerHost(), engine.Options{})
	f.check(err)
	defer c.Close()
	st, err := c.Status(f.Context())
	f.check(err)
	return st.NodeID
}
