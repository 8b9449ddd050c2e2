package e2e

import (
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestPromotedAway promotes a worker whose raft port is unreachable, although it works as a node. The
// recovery demotes it and promotes it again.
func TestPromotedAway(t *testing.T) {
	tier.Need(t, tier.Matrix)
	onSwarms(t, installedFirst(t), autolockFirst, func(t *testing.T, m swarmCase) {
		f := newFixture(t, m.lab(3, 1))
		s := promotingOne(f)
		run := append([]string{"recover", "run", "--confirm", f.plan(s.host, s.flags).Token}, s.flags...)
		b := f.begin(s.host, run...)
		f.soon("w1 has a vote", func() bool { return strings.Contains(b.said.String(), "] verify") })
		b.killed()
		f.filter("w1", "-I", "INPUT", "-p", "tcp", "--dport", "2377", "-j", "DROP")
		f.waitFor("w1 is away", func() bool { return slices.Contains(f.managersOf(s.host), "w1 unreachable") })

		b = f.begin(s.host, run...)
		f.waitFor("w1 is demoted", func() bool { return strings.Contains(b.said.String(), "Demoting it") })
		f.filter("w1", "-F", "INPUT")
		b.wantFinished()
		s.end()
	})
}
