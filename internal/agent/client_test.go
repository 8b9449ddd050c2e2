package agent

import (
	"context"
	"net"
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
	serve := func(host string, age time.Duration) string {
		return serveReport(t, health.Report{At: time.Now().Add(-age), Local: health.Local{Hostname: host}})
	}
	for name, c := range map[string]struct {
		socket           string
		interval         time.Duration
		isRecent, isHung bool
	}{
		"fresh":               {socket: serve(host, 0), isRecent: true},
		"old":                 {socket: serve(host, 2*time.Minute), interval: 15 * time.Second, isHung: true},
		"old, and not due":    {socket: serve(host, 2*time.Minute), interval: 5 * time.Minute},
		"of another host":     {socket: serve("elsewhere", 0)},
		"old, of another one": {socket: serve("elsewhere", time.Hour)},
		"none":                {socket: filepath.Join(t.TempDir(), "none.sock")},
	} {
		r, err := recentReport(t.Context(), config.Agent{Socket: c.socket, Interval: config.Duration(c.interval)}, time.Minute)
		if r.At.IsZero() == c.isRecent || (err != nil) != c.isHung {
			t.Errorf("%s: a report of %v, and the error %v", name, r.At, err)
		}
	}
}

// A stopped process still accepts connections. A killed one leaves a socket that refuses them.
func TestOnlyARunningAgentHangs(t *testing.T) {
	agent := config.Agent{Socket: filepath.Join(t.TempDir(), "agent.sock")}
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: agent.Socket})
	require.NoError(t, err)
	listener.SetUnlinkOnClose(false)
	if _, err := recentReport(t.Context(), agent, 10*time.Millisecond); err == nil {
		t.Error("an agent that does not answer counts as none")
	}
	require.NoError(t, listener.Close())
	_, err = recentReport(t.Context(), agent, time.Minute)
	require.NoError(t, err)
}

// A fifth of the 2 s stated in the help of the quorum command must remain after its check, for the
// local agent's reply and its other work.
func TestQuorumTimeouts(t *testing.T) {
	const promised = 2 * time.Second
	if health.DefaultTimeout > promised*4/5 {
		t.Errorf("it may wait for %v of %v", health.DefaultTimeout, promised)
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
