package recovery_test

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestEvenNumbers loses half of an even number of managers, so that neither half is a majority. In one
// case a voter of the four is stale, left by a reinstalled host.
func TestEvenNumbers(t *testing.T) {
	tier.Need(t, tier.Matrix)
	t.Parallel()
	t.Run("2 of 4 lost", func(t *testing.T) { e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, loseTwoOfFour) })
	t.Run("1 of 2 lost", func(t *testing.T) { e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, loseOneOfTwo) })
	t.Run("a ghost, and 1 of 3 lost", func(t *testing.T) { e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, loseWithStaleVoter) })
}

// loseTwoOfFour has one of the two lost managers return as a new host.
func loseTwoOfFour(t *testing.T, c e2e.SwarmCase) {
	f, survivor, others, _ := establish(t, c.Lab(4, 0))
	left, back, gone := others[0], others[1], others[2]
	f.Kill(gone)
	f.WantExit(3, "the swarm has its quorum", survivor, "recover", "plan")
	acked := f.Secrets(survivor, "later", 3)
	f.Renew(back)

	both := leftFlags(f, []string{left, back})
	text := f.On(survivor, append([]string{"recover", "plan"}, both...)...)
	if !strings.Contains(text, "cannot run yet") || !strings.Contains(text, "--fenced "+gone) || strings.Contains(text, "an even number") {
		t.Errorf("%s is not asked for, or not three are counted in\n%s", gone, text)
	}
	recoverAs(f, survivor, []string{left, back}, []string{gone})
	wantWhole(f, survivor, 3, acked)
}

// loseOneOfTwo promotes a worker, so that the recovered swarm tolerates the loss of a manager.
func loseOneOfTwo(t *testing.T, c e2e.SwarmCase) {
	f, survivor, others, acked := establish(t, c.Lab(2, 1))
	restartWorker(f, survivor, "w1")
	f.Renew(others...)

	flags := f.ManagerFlags(others)
	f.WantPrinted(survivor, append([]string{"recover", "plan"}, flags...), "there will be 2 managers, an even number, which tolerates no more failures than 1")
	flags = append(flags, "--promote", "w1")
	f.RunRecovery(survivor, f.Plan(survivor, flags).Token, flags, nil)
	wantWhole(f, survivor, 3, acked)
}

// loseWithStaleVoter has four voters on three hosts, two of which are left.
func loseWithStaleVoter(t *testing.T, c e2e.SwarmCase) {
	f, survivor, others, _ := establish(t, c.Lab(3, 0))
	f.Reinstall(others[0], survivor)
	f.WaitFor("there are four voters, and a ghost is one", func() bool { return len(f.ManagersOf(survivor)) == 4 })
	acked := f.Secrets(survivor, "later", 3)
	f.Renew(others[1])

	f.WantPrinted(survivor, e2e.VerbosePlan(leftFlags(f, others)), "taken on trust: another voter has its address")
	recoverAs(f, survivor, others, nil)
	wantWhole(f, survivor, 3, acked)
}
