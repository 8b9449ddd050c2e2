package e2e

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestEvenNumbers loses half of an even number of managers, so that neither half is a majority. In one
// case a voter of the four is stale, left by a reinstalled host.
func TestEvenNumbers(t *testing.T) {
	tier.Need(t, tier.Matrix)
	t.Parallel()
	t.Run("2 of 4 lost", func(t *testing.T) { onSwarms(t, installedFirst(t), autolockFirst, loseTwoOfFour) })
	t.Run("1 of 2 lost", func(t *testing.T) { onSwarms(t, installedFirst(t), autolockFirst, loseOneOfTwo) })
	t.Run("a ghost, and 1 of 3 lost", func(t *testing.T) { onSwarms(t, installedFirst(t), autolockFirst, loseWithStaleVoter) })
}

// loseTwoOfFour has one of the two lost managers return as a new host.
func loseTwoOfFour(t *testing.T, c swarmCase) {
	f, survivor, others, _ := establish(t, c.lab(4, 0))
	left, back, gone := others[0], others[1], others[2]
	f.kill(gone)
	f.wantExit(3, "the swarm has its quorum", survivor, "recover", "plan")
	acked := f.secrets(survivor, "later", 3)
	f.renew(back)

	both := f.leftFlags([]string{left, back})
	text := f.on(survivor, append([]string{"recover", "plan"}, both...)...)
	if !strings.Contains(text, "No token yet") || !strings.Contains(text, "--fenced "+gone) || strings.Contains(text, "an even number") {
		t.Errorf("%s is not asked for, or not three are counted in\n%s", gone, text)
	}
	f.recoverAs(survivor, []string{left, back}, []string{gone})
	f.wantWhole(survivor, 3, acked)
}

// loseOneOfTwo promotes a worker, so that the recovered swarm tolerates the loss of a manager.
func loseOneOfTwo(t *testing.T, c swarmCase) {
	f, survivor, others, acked := establish(t, c.lab(2, 1))
	f.restartWorker(survivor, "w1")
	f.renew(others...)

	flags := f.managerFlags(others)
	f.wantPrinted(survivor, append([]string{"recover", "plan"}, flags...), "there will be 2 managers, an even number, which tolerates no more failures than 1")
	flags = append(flags, "--promote", "w1")
	f.runRecovery(survivor, f.plan(survivor, flags).Token, flags, nil)
	f.wantWhole(survivor, 3, acked)
}

// loseWithStaleVoter has four voters on three hosts, two of which are left.
func loseWithStaleVoter(t *testing.T, c swarmCase) {
	f, survivor, others, _ := establish(t, c.lab(3, 0))
	f.reinstall(others[0], survivor)
	f.waitFor("there are four voters, and a ghost is one", func() bool { return len(f.managersOf(survivor)) == 4 })
	acked := f.secrets(survivor, "later", 3)
	f.renew(others[1])

	f.wantPrinted(survivor, append([]string{"recover", "plan"}, f.leftFlags(others)...), "fenced: another voter has its address")
	f.recoverAs(survivor, others, nil)
	f.wantWhole(survivor, 3, acked)
}
