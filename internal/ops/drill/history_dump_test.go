package drill

import (
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

func TestOnlyALoadedDumpEndsItsRisk(t *testing.T) {
	newHost := func() *host.Host { return &host.Host{Config: config.Config{StateDir: t.TempDir()}} }
	verdicts := []inventory.Verdict{{Service: "db", State: inventory.Protected, DumpSteps: remedy.Say("Run a drill")}}
	local := newHost()
	for i, step := range []struct {
		started  ServiceResult
		isAtRisk bool
	}{
		{ServiceResult{Service: "db", Result: health.Passed}, true},
		{ServiceResult{Service: "web", Result: health.Passed, BuiltInDump: true}, true},
		{ServiceResult{Service: "db", Result: health.Failed, BuiltInDump: true}, true},
		{ServiceResult{Service: "db", Result: health.Passed}, true},
		{ServiceResult{Service: "db", Result: health.Passed, BuiltInDump: true}, false},
		{ServiceResult{Service: "web", Result: health.Passed}, false},
		{ServiceResult{Service: "db", Result: health.Failed}, true},
		{ServiceResult{Service: "db", Result: health.Passed}, false},
	} {
		r := &Report{Format: FormatVersion, Snapshot: "swarm/m1/1", Phases: []Phase{}, OK: true, Started: []ServiceResult{step.started}, verdicts: verdicts}
		r.Begun = time.Now()
		r.Ended = r.Begun.Add(time.Duration(i) * time.Second)
		r.carryForward(local, nil, nil)
		require.NoError(t, SaveLast(local.Config.StateDir, r, ""))
		if (len(r.AtRisk) > 0) != step.isAtRisk {
			t.Errorf("after drill %d, at risk: %v", i, r.AtRisk)
		}
	}

	shared, err := Last(local.Config.StateDir)
	require.NoError(t, err)
	for cluster, want := range map[string]int{"swarm": 0, "other": 1} {
		if got := health.AtRisk(verdicts, Known(newHost(), nil, cluster, shared)); len(got) != want {
			t.Errorf("another manager of %q has %v at risk", cluster, got)
		}
	}
}
