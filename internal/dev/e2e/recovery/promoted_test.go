package recovery_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestPromotedAway promotes a worker whose raft port is unreachable, although it works as a node. The
// recovery demotes it and promotes it again.
func TestPromotedAway(t *testing.T) {
	tier.Need(t, tier.Matrix)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, func(t *testing.T, m e2e.SwarmCase) {
		f := e2e.NewFixture(t, m.Lab(3, 1))
		s := promotingOne(f)
		run := append([]string{"recover", "run", "--confirm", f.Plan(s.host, s.flags).Token}, s.flags...)
		b := f.Begin(s.host, run...)
		f.Soon("w1 has a vote", func() bool { return strings.Contains(b.Said.String(), "] verify") })
		b.Killed()
		f.Filter("w1", "-I", "INPUT", "-p", "tcp", "--dport", "2377", "-j", "DROP")
		f.WaitFor("w1 is away", func() bool { return slices.Contains(f.ManagersOf(s.host), "w1 unreachable") })

		b = f.Begin(s.host, run...)
		f.WaitFor("w1 is demoted", func() bool { return strings.Contains(b.Said.String(), "Demoting it") })
		f.Filter("w1", "-F", "INPUT")
		wantFinished(b)
		s.end()
	})
}
