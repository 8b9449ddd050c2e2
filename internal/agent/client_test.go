package agent

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// backend is a fake, because a real agent cannot be made to send an old or a foreign report.
type backend struct {
	rpc.Backend
	report health.Report
}

func (b backend) Report(context.Context) (health.Report, error) { return b.report, nil }

// serveReport returns the socket of an agent with this report.
func serveReport(t *testing.T, r health.Report) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "agent.sock")
	s, err := rpc.Listen(rpc.ServerOptions{Backend: backend{report: r}, Socket: path})
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- s.Serve(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return path
}

func TestRecentReport(t *testing.T) {
	host, err := os.Hostname()
	require.NoError(t, err)
	fresh := health.Report{At: time.Now(), Local: health.Local{Hostname: host}, Quorum: health.Quorum{Managers: []health.Member{{NodeID: "n2", AgentError: "gone"}}}}
	if r := recentReport(t.Context(), serveReport(t, fresh), time.Minute); len(r.Quorum.Managers) != 1 {
		t.Errorf("%+v", r)
	}
	old := fresh
	old.At = time.Now().Add(-maxReportAge - time.Second)
	other := fresh
	other.Local.Hostname = "elsewhere"
	for name, path := range map[string]string{"old": serveReport(t, old), "other": serveReport(t, other), "none": filepath.Join(t.TempDir(), "none.sock")} {
		if r := recentReport(t.Context(), path, time.Minute); !r.At.IsZero() {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

// The quorum command waits for the agent and then for a check. A fifth of the 2 s stated in its help
// must remain for its other work.
func TestQuorumTimeouts(t *testing.T) {
	const promised = 2 * time.Second
	if waits := ReportTimeout + health.DefaultTimeout; waits > promised*4/5 {
		t.Errorf("it may wait for %v of %v", waits, promised)
	}
}

// Without an agent, the last drill on this host counts.
func TestDrillAge(t *testing.T) {
	cfg := config.Default()
	cfg.StateDir, cfg.Agent.Socket = t.TempDir(), filepath.Join(t.TempDir(), "none.sock")
	drillAge := func() (quorum.Age, error) {
		r := ReadRecords(t.Context(), cfg, ReportTimeout)
		return r.DrillAge, r.DrillErr
	}
	if age, err := drillAge(); err != nil || !age.At.IsZero() || age.Never {
		t.Errorf("without a drill: %+v, %v", age, err)
	}
	ended := time.Date(2026, 3, 1, 4, 0, 0, 0, time.UTC)
	save := func(ok bool) {
		if err := drill.SaveLast(cfg.StateDir, &drill.Report{Format: drill.FormatVersion, OK: ok, Begun: ended.Add(-time.Minute), Ended: ended, Phases: []drill.Phase{{Name: "read"}}}, ""); err != nil {
			t.Fatal(err)
		}
	}
	save(true)
	if age, err := drillAge(); err != nil || !age.At.Equal(ended) || age.Every != 30*24*time.Hour {
		t.Errorf("%+v, %v", age, err)
	}
	cfg.Schedules = []config.Schedule{{Name: "d", Cron: "0 4 * * 0", Zone: "UTC", Run: []string{"drill"}}, {Name: "b", Cron: "@hourly", Zone: "UTC", Run: []string{"backup"}}}
	if age, err := drillAge(); err != nil || age.Every != 7*24*time.Hour {
		t.Errorf("with a schedule: %+v, %v", age, err)
	}
	cfg.Schedules[0].Once = true
	if age, err := drillAge(); err != nil || !age.At.IsZero() {
		t.Errorf("with others: %+v, %v", age, err)
	}
	cfg.Schedules[0].Once = false
	save(false)
	if age, err := drillAge(); err != nil || !age.At.Equal(ended) || age.Never {
		t.Errorf("one that failed after a good one: %+v, %v", age, err)
	}
	cfg.StateDir = t.TempDir()
	save(false)
	if age, err := drillAge(); err != nil || !age.At.IsZero() || !age.Never {
		t.Errorf("only one that failed: %+v, %v", age, err)
	}
}
