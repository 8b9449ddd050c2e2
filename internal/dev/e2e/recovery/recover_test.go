package recovery_test

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestQuorumLost loses two of three managers and brings all three back, with every
// acknowledged write.
func TestQuorumLost(t *testing.T) {
	e2e.OnEach(t, lostCases(labtest.Engines(t)), loseAndRecover)
}

// lostCases returns each method once on the installed Docker Engine. In make e2e it returns a sample
// that covers every version, method and kind, and in make matrix all cases.
func lostCases(engines []string) []e2e.SwarmCase {
	methods := []string{"force-new-cluster", "rebuild", "readdress"}
	if tier.Now() == tier.Quick {
		return []e2e.SwarmCase{{Engine: engines[0], Autolock: true, Method: methods[0], AllDown: true}, {Engine: engines[0], Autolock: false, Method: methods[1], AllDown: false}}
	}
	var cases []e2e.SwarmCase
	for i, engine := range engines {
		for lock, autolock := range []bool{true, false} {
			for j, method := range methods {
				if e2e.InMatrix() || autolock == ((i+j)%2 == 0) && j != (i+1)%3 {
					cases = append(cases, e2e.SwarmCase{Engine: engine, Autolock: autolock, Method: method, AllDown: (i+lock)%2 == 0})
				}
			}
		}
	}
	return cases
}

func loseAndRecover(t *testing.T, c e2e.SwarmCase) {
	f, survivor, others, acked := establish(t, c.Lab(3, 1))
	f.Label(survivor, others[0])
	f.WaitFor("w1 runs a task", func() bool { return f.Tasks("w1") == 1 })
	container := f.Container("w1")
	if c.AllDown {
		f.Kill(survivor)
	}
	f.Destroy(others...)
	if c.AllDown {
		f.Start(survivor)
	}
	f.BringBack(survivor, f.RecoverFlags(c, others), others)
	f.WantRecovered(survivor, acked)
	wantLabel(f, survivor, others[0])
	f.WantReady(survivor, "w1") // the other managers have kept their addresses
	wantContainer(f, container)
	f.WantGoesOnWithout(survivor, others[0])
}

func wantLabel(f *e2e.Fixture, node, target string) {
	f.Helper()
	for _, n := range f.Nodes(node) {
		if n.Description.Hostname == target && n.Spec.Labels["rack"] != "r7" {
			f.Errorf("%s lost its labels: %v", target, n.Spec.Labels)
		}
	}
}
