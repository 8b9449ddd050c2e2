package monitoring_test

import (
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestSlowLine: raft tolerates a high-latency link, and so does the verdict at both ends, with and
// without agents.
func TestSlowLine(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnOneEngine(t, true, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, c.Lab(3, 0))
		far := f.Others(f.Leader())[0]
		for _, each := range []time.Duration{200 * time.Millisecond, 400 * time.Millisecond} {
			testSlow(f, far, each)
		}
		a := f.Agents()
		a.Configure("  - {name: later, cron: '@yearly', run: [store, check]}\n")
		a.StartAgent(f.Managers()...)
		testSlow(f, far, 100*time.Millisecond)
		testSlow(f, far, 400*time.Millisecond)
	})
}

// testSlow adds the given latency in each direction.
func testSlow(f *e2e.Fixture, far string, each time.Duration) {
	f.Helper()
	undo, err := f.Lab.Slow(far, each)
	f.Check(err)
	defer func() { f.Check(undo()) }()
	begin := time.Now()
	if out, code := f.Shell(f.Leader(), "exec 3<>/dev/tcp/"+f.Node(far).Address.String()+"/2377"); code != 0 {
		f.Errorf("%s: %s", far, out)
	}
	if took := time.Since(begin); took < 2*each {
		f.Errorf("a connection took %v, the line takes %v each way", took, each)
	}
	for range 2 {
		for _, name := range f.Managers() {
			out, stderr, code := f.Try(name, "quorum")
			if code > 1 || !strings.Contains(out, "you can lose 1 more manager") && !strings.Contains(out, "you cannot lose another manager") {
				f.Errorf("%v each way, on %s: exit %d\n%s%s", each, name, code, out, stderr)
			}
		}
	}
	f.WantExit(3, "the swarm has its quorum", far, "recover", "plan")
}
