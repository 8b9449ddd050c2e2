package recovery_test

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestRecoverLease repairs a manager while another process holds the lease. The repair waits and
// changes nothing meanwhile. The lease is free at the end.
func TestRecoverLease(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.OpenFirst, repairUnderLease)
}

func repairUnderLease(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(3, 0))
	leader := f.Leader()
	broken, third := f.Others(leader)[0], f.Others(leader)[1]
	f.Renew(broken)
	awaitUnreachable(f, leader)
	flags := []string{"--manager", third + "=" + f.Node(third).DockerHost()}
	run := append([]string{"recover", "run", "--confirm", f.Plan(broken, flags).Token}, flags...)

	other := f.TakeLease(leader, "a rolling backup")
	before := f.Node(broken).PID()
	f.WantExit(3, "the lease is held by "+leader+" for a rolling backup", broken, append(run, "--wait", "1s")...)
	if f.Node(broken).PID() != before {
		t.Error("it was stopped")
	}
	f.Check(other.Release(t.Context()))

	f.On(broken, run...)
	f.WantManagers(leader)
	if h := f.Held(leader); !h.Free() || h.Renewed.IsZero() {
		t.Errorf("in the end the lease is %s", h)
	}
}
