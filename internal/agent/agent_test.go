package agent

import (
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// TestNoEngine: an agent whose engine is gone answers all the same, and says so.
func TestNoEngine(t *testing.T) {
	r := newRig(t)
	s := r.start()
	report, err := s.Report(t.Context())
	require.NoError(t, err)
	if report.Quorum.Status != "unknown" || !strings.Contains(report.Quorum.Sentence, "the engine does not answer") {
		t.Errorf("quorum %+v", report.Quorum)
	}
	text := r.get("/metrics")
	if !strings.Contains(text, `swarmdr_quorum_status{status="unknown"} 1`) {
		t.Errorf("metrics\n%s", text)
	}
	if text := r.get("/"); !strings.Contains(text, "200 OK") || !strings.Contains(text, "not known") {
		t.Errorf("page\n%s", text)
	}
	if _, err := os.Stat(filepath.Join(r.dir, "state", "agent.json")); err == nil {
		t.Error("it remembers what it has not seen")
	}
	r.stop()
	if err := r.wait(); err != nil {
		t.Errorf("it ended with %v", err)
	}
}

func (r *rig) get(path string) string {
	r.Helper()
	c := http.Client{Transport: &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("unix", r.o.Config.Agent.Socket)
	}}}
	defer c.CloseIdleConnections()
	answer, err := c.Get("http://agent" + path)
	if err != nil {
		r.Fatal(err)
	}
	defer answer.Body.Close()
	var text strings.Builder
	if err := answer.Write(&text); err != nil {
		r.Fatal(err)
	}
	return text.String()
}

// TestRun asks for runs by the socket.
func TestRun(t *testing.T) {
	r := newRig(t)
	running := filepath.Join(r.dir, "running")
	r.o.Config.Schedules = []config.Schedule{yearly("good", "agent"), yearly("bad", "fail"), yearly("long", "wait", running)}
	s := r.start()
	if run, err := s.Run(t.Context(), "good"); err != nil || run.Exit != 0 || run.Error != "" {
		t.Errorf("good: %+v, %v", run, err)
	}
	if run, err := s.Run(t.Context(), "bad"); err != nil || run.Exit != 6 || run.Error != "the store is full" {
		t.Errorf("bad: %+v, %v", run, err)
	}
	if _, err := s.Run(t.Context(), "other"); !errors.Is(err, rpc.ErrUnknownSchedule) {
		t.Errorf("other: %v", err)
	}
	long := make(chan error, 1)
	go func() { _, err := s.Run(t.Context(), "long"); long <- err }()
	r.wantFile("running", "runs")
	if _, err := s.Run(t.Context(), "long"); !errors.Is(err, rpc.ErrBusy) {
		t.Errorf("long twice: %v", err)
	}
	require.Until(r, "the report has the runs", func() bool {
		report, err := s.Report(t.Context())
		return err == nil && report.Schedules[0].Successes == 1 && report.Schedules[1].Failures == 1 && report.Schedules[2].Running
	})
	r.stop()
	if err := r.wait(); err != nil {
		t.Error(err)
	}
	<-long
	r.wantFile("running", "the engine is up") // it had the time for that
	r.wantRemembered("long", "interrupted")
}

// wantRemembered wants a failure to be in the state that a restart reads.
func (r *rig) wantRemembered(name, text string) {
	r.Helper()
	data, err := os.ReadFile(filepath.Join(r.dir, "state", "schedules.json"))
	if err != nil || !strings.Contains(string(data), text) {
		r.Errorf("%s is not remembered with %q: %v\n%s", name, text, err, data)
	}
}

// TestReload takes over a good configuration and refuses a bad one.
func TestReload(t *testing.T) {
	r := newRig(t)
	r.o.Config.Schedules = []config.Schedule{yearly("old", "agent")}
	s := r.start()
	names := func() string {
		report, err := s.Report(t.Context())
		require.NoError(t, err)
		var all []string
		for _, one := range report.Schedules {
			all = append(all, one.Name)
		}
		return strings.Join(all, " ")
	}
	r.loaded = func() (config.Config, error) { return config.Config{}, errors.New("line 3: no such field") }
	r.reload <- syscall.SIGHUP
	require.Until(r, "it says that it refuses", func() bool { return strings.Contains(r.log.String(), "the old one stays") })
	if got := names(); got != "old" {
		t.Errorf("schedules %q after a bad configuration", got)
	}
	next := r.o.Config
	next.Schedules = []config.Schedule{yearly("old", "agent"), yearly("new", "fail")}
	next.Agent.Listen = ":1"
	r.loaded = func() (config.Config, error) { return next, nil }
	r.reload <- syscall.SIGHUP
	require.Until(r, "the new schedules are there", func() bool { return names() == "old new" })
	if !strings.Contains(r.log.String(), "field=agent.listen") {
		t.Errorf("it does not say what takes a restart:\n%s", r.log)
	}
	if run, err := s.Run(t.Context(), "new"); err != nil || run.Exit != 6 {
		t.Errorf("new: %+v, %v", run, err)
	}
}

// TestInUse: two agents on one host do not share a socket.
func TestInUse(t *testing.T) {
	r := newRig(t)
	r.start()
	if err := Run(t.Context(), r.o); !errors.Is(err, rpc.ErrInUse) {
		t.Errorf("the second agent: %v", err)
	}
}

// TestRecall tries until the engine is up.
func TestRecall(t *testing.T) {
	r := newRig(t)
	r.o.RestartEngine = func(context.Context, config.Config) (bool, error) { return true, nil }
	r.start()
	require.Until(r, "it says what it did", func() bool {
		return strings.Contains(r.log.String(), "an earlier run was killed while the engine was down")
	})
}

// TestBackup asks as another manager would.
func TestBackup(t *testing.T) {
	r := newRig(t)
	s := r.start()
	var steps []rpc.Step
	onStep := func(step rpc.Step) { steps = append(steps, step) }
	if _, err := s.Backup(t.Context(), rpc.BackupRequest{Mode: "cold"}, onStep); err == nil || !strings.Contains(err.Error(), "lease") {
		t.Errorf("a cold backup without a lease: %v", err)
	}
	result, err := s.Backup(t.Context(), rpc.BackupRequest{Mode: "cold", LeaseOwner: "n1", LeaseNonce: "abc"}, onStep)
	if err != nil || result.Down != 1500*time.Millisecond || !strings.Contains(result.Snapshot, "--mode cold") || !strings.Contains(result.Snapshot, "--lease n1:abc") {
		t.Errorf("%+v, %v", result, err)
	}
	if len(steps) != 1 || steps[0] != (rpc.Step{Text: snapshot.StepStop, Down: true}) {
		t.Errorf("steps %+v", steps)
	}
}
