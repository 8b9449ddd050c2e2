package e2e

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestRecoverLease repairs a manager while another process holds the lease. The repair waits and
// changes nothing meanwhile. The lease is free at the end.
func TestRecoverLease(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, installedFirst(t), openFirst, repairUnderLease)
}

func repairUnderLease(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(3, 0))
	leader := f.leader()
	broken, third := f.others(leader)[0], f.others(leader)[1]
	f.renew(broken)
	f.awaitUnreachable(leader)
	flags := []string{"--manager", third + "=" + f.node(third).DockerHost()}
	run := append([]string{"recover", "run", "--confirm", f.plan(broken, flags).Token}, flags...)

	other := f.takeLease(leader, "a rolling backup")
	before := f.node(broken).PID()
	f.wantExit(3, "the lease is held by "+leader+" for a rolling backup", broken, append(run, "--wait", "1s")...)
	if f.node(broken).PID() != before {
		t.Error("it was stopped")
	}
	f.check(other.Release(t.Context()))

	f.on(broken, run...)
	f.wantManagers(leader)
	if h := f.held(leader); !h.Free() || h.Renewed.IsZero() {
		t.Errorf("in the end the lease is %s", h)
	}
}
