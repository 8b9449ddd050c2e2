package drill

import (
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

func TestOnlyAPassOrTheOperatorEndsAFailure(t *testing.T) {
	local, begin := &host.Host{Config: config.Config{StateDir: t.TempDir()}}, time.Now()
	for i, step := range []struct {
		started      []ServiceResult
		want, passed string
	}{
		{[]ServiceResult{{Service: "db", Result: health.Passed}}, health.Passed, "0s"},
		{[]ServiceResult{{Service: "db", Result: health.Failed}}, health.Failed, "0s"},
		{nil, health.Failed, "0s"},
		{[]ServiceResult{{Service: "db", Result: health.NotTested, Reason: "no image"}, {Service: "web", Result: health.Passed}}, health.Failed, "0s"},
		{[]ServiceResult{{Service: "db", Result: health.NotTested, isOptedOut: true}}, health.NotTested, "0s"},
		{[]ServiceResult{{Service: "db", Result: health.Passed}}, health.Passed, "5s"},
	} {
		r := &Report{Format: FormatVersion, Begun: begin, Ended: begin.Add(time.Duration(i) * time.Second), Phases: []Phase{}, OK: true, Started: step.started}
		r.carryForward(local, nil, nil)
		require.NoError(t, SaveLast(local.Config.StateDir, r, ""))
		last, err := Last(local.Config.StateDir)
		require.NoError(t, err)
		if got := last.Services[0]; got.Result != step.want || got.PassedAt.Sub(begin).String() != step.passed {
			t.Errorf("after drill %d: %+v", i, got)
		}
	}
}

func TestUntestedDumpIsRecorded(t *testing.T) {
	local := &host.Host{Config: config.Config{StateDir: t.TempDir()}}
	r := &Report{Ended: time.Now(), Started: []ServiceResult{{Service: "db", Result: health.NotTested}}}
	r.verdicts = []health.Protection{{Service: "db", DumpSteps: remedy.Say("Run a drill")}}
	failed := &health.Drill{Services: []health.ServiceDrill{{Service: "db", Result: health.Failed, At: r.Ended.Add(-time.Hour)}}}
	for want, earlier := range map[string]*health.Drill{health.NotTested: nil, health.Failed: failed} {
		r.carryForward(local, nil, earlier)
		if len(r.History) != 1 || r.History[0].Result != want {
			t.Errorf("got %+v, want %s", r.History, want)
		}
	}
}
