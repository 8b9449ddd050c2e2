package recovery_test

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestKillRecovery kills a recovery in each step, and resumes it with the same command each time.
func TestKillRecovery(t *testing.T) {
	tier.Need(t, tier.E2E)
	if e2e.InMatrix() {
		e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, killEveryStep, "force-new-cluster", "rebuild")
		return
	}
	e2e.OnEach(t, []e2e.SwarmCase{{Autolock: true, Method: "force-new-cluster"}, {Autolock: false, Method: "rebuild"}}, killEveryStep)
}

func killEveryStep(t *testing.T, c e2e.SwarmCase) {
	f, survivor, others, acked := establish(t, c.Lab(3, 0))
	f.Kill(survivor)
	f.Renew(others...)
	f.Start(survivor)
	f.KillEach(survivor, f.RecoverFlags(c, others))
	f.WantRecovered(survivor, acked)
	f.WantNoPlainKey(survivor, c.Autolock)
}

// TestRecoverRefuses tests the states in which a recovery would destroy data, such as managers that
// only wait for the unlock key.
func TestRecoverRefuses(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockOnly, refuseAll)
}

func refuseAll(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(3, 0))
	leader := f.Leader()
	others := f.Others(leader)
	f.Populate(leader)
	plan := []string{"recover", "plan"}
	f.WantExit(3, "the swarm has its quorum", leader, plan...)

	f.Check(f.Lab.Partition(others[0]))
	f.WantExit(3, "the swarm has its quorum", leader, plan...)
	f.Check(f.Lab.Heal())

	f.Stop(leader)
	f.WantExit(3, "a majority of the managers is still running: "+leader+", ", leader, plan...)
	f.Start(leader)

	f.Kill(others...)
	f.Start(others...) // locked, with their logs
	flags := f.ManagerFlags(others)
	f.WantExit(3, "can be brought back without a recovery", leader, append(plan, flags...)...)
	f.WantExit(2, "no manager of that name", leader, append(plan, "--manager", "m9=unix:///x")...)
	f.WantExit(2, "expected NAME=URL", leader, append(plan, "--manager", "m9")...)
	f.WantExit(2, "shows the token", leader, "recover", "run")
	f.WantExit(3, "the swarm has changed", leader, append([]string{"recover", "run", "--confirm", "nonsense", "--fenced", others[0] + "," + others[1]}, flags...)...)
	f.WantExit(1, "no recovery has been started", leader, "recover", "status")

	t.Run("logs that are given up", func(t *testing.T) {
		g := f.With(t)
		flags := append(flags, "--fenced", others[0]+","+others[1])
		g.BringBack(leader, flags, others)
		g.WantManagers(leader)
		g.WantKey(leader, true)
	})
}

// wantFinished expects the last line of a finished recovery.
func wantFinished(r *e2e.Running) {
	r.Helper()
	if _, _, code := r.End(); code != 0 || !strings.Contains(r.Said.String(), "finished") {
		r.Fatalf("exit %d\n%s", code, &r.Said)
	}
}
