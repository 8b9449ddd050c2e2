package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestSlowLine: raft tolerates a high-latency link, and so does the verdict at both ends, with and
// without agents.
func TestSlowLine(t *testing.T) {
	tier.Need(t, tier.E2E)
	onEngines(t, func(t *testing.T, c swarmCase) {
		f := newFixture(t, c.lab(3, 0))
		far := f.others(f.leader())[0]
		for _, each := range []time.Duration{200 * time.Millisecond, 400 * time.Millisecond} {
			f.testSlow(far, each)
		}
		a := f.agents()
		a.configure("  - {name: later, cron: '@yearly', run: [store, check]}\n")
		a.startAgent(f.managers()...)
		f.testSlow(far, 100*time.Millisecond)
		f.testSlow(far, 400*time.Millisecond)
	})
}

// testSlow adds the given latency in each direction.
func (f *fixture) testSlow(far string, each time.Duration) {
	f.Helper()
	mend, err := f.lab.Slow(far, each)
	f.check(err)
	defer func() { f.check(mend()) }()
	begin := time.Now()
	if out, code := f.shell(f.leader(), "exec 3<>/dev/tcp/"+f.node(far).Address.String()+"/2377"); code != 0 {
		f.Errorf("%s: %s", far, out)
	}
	if took := time.Since(begin); took < 2*each {
		f.Errorf("a connection took %v, the line takes %v each way", took, each)
	}
	for range 2 {
		for _, name := range f.managers() {
			out, stderr, code := f.try(name, "quorum")
			if code > 1 || !strings.Contains(out, "you can lose 1 more manager") && !strings.Contains(out, "you cannot lose another manager") {
				f.Errorf("%v each way, on %s: exit %d\n%s%s", each, name, code, out, stderr)
			}
		}
	}
	f.wantExit(3, "the swarm has its quorum", far, "recover", "plan")
}
