package agent

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// An agent still serves requests while dockerd is unreachable, and reports the failure.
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
	if text := r.get("/"); !strings.Contains(text, "200 OK") || !strings.Contains(text, "Unknown.") {
		t.Errorf("page\n%s", text)
	}
	if _, err := os.Stat(filepath.Join(r.dir, "state", "agent.json")); err == nil {
		t.Error("it remembers what it has not seen")
	}
	r.stop()
	if err := r.wait(); err != nil {
		t.Errorf("the agent returned %v", err)
	}
}

func (r *rig) get(path string) string {
	r.Helper()
	c := http.Client{Transport: &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("unix", r.cfg.Agent.Socket)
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

// TestRun requests runs through the socket.
func TestRun(t *testing.T) {
	r := newRig(t)
	running := filepath.Join(r.dir, "running")
	r.cfg.Schedules = []config.Schedule{yearly("good", "agent"), yearly("bad", "fail"), yearly("long", "wait", running)}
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
	r.wantFile("running", "the engine is up") // the child had time to clean up
	r.wantSaved("long", "interrupted")
}

// wantSaved checks that a failure is in the state that the agent reads after a restart.
func (r *rig) wantSaved(name, text string) {
	r.Helper()
	data, err := os.ReadFile(filepath.Join(r.dir, "state", "schedules.json"))
	if err != nil || !strings.Contains(string(data), text) {
		r.Errorf("%s is not remembered with %q: %v\n%s", name, text, err, data)
	}
}

// TestReload checks that a valid configuration is applied and an invalid one is rejected.
func TestReload(t *testing.T) {
	r := newRig(t)
	r.cfg.Schedules = []config.Schedule{yearly("old", "agent")}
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
	const next = `agent: {listen: ":1"}
schedules:
  - {name: old, cron: "@yearly", run: [agent]}
  - {name: new, cron: "@yearly", run: [fail]}
`
	for _, bad := range []struct {
		text   string
		answer Observed
		want   string
	}{
		{"nosuch: 1", Observed{}, "config.yaml:3: unknown field nosuch"},
		{next, Observed{Problems: []config.Problem{{Field: "schedules[1].run", Text: "no such command"}}}, "config.yaml:6: schedules[1].run: no such command"},
		{next, Observed{Error: "no answer"}, "check the commands of the schedules: no answer"},
	} {
		r.writeConfig(bad.text)
		r.setAnswer(TopicRuns, bad.answer)
		r.reload <- syscall.SIGHUP
		require.Until(r, "it logs "+bad.want, func() bool { return strings.Contains(r.log.String(), bad.want) })
		if got := names(); got != "old" {
			t.Errorf("schedules %q after a bad configuration", got)
		}
	}
	if _, err := os.Stat(filepath.Join(r.cfg.StateDir, ConfigCopy)); err == nil || strings.Count(r.log.String(), "the old one stays") != 3 {
		t.Errorf("a bad configuration was not refused, or was copied for the children: %v", err)
	}
	r.setAnswer(TopicRuns, Observed{})
	r.reload <- syscall.SIGHUP
	require.Until(r, "the new schedules are there", func() bool { return names() == "old new" })
	if !strings.Contains(r.log.String(), "field=agent.listen") {
		t.Errorf("the log does not name the field that needs a restart:\n%s", r.log)
	}
	if run, err := s.Run(t.Context(), "new"); err != nil || run.Exit != 6 {
		t.Errorf("new: %+v, %v", run, err)
	}
}

func TestUnloadedConfig(t *testing.T) {
	const loaded, reload, restart = "retention: {last: 2}\n", "systemctl reload swarmdr", "systemctl restart swarmdr"
	t.Setenv("NOTIFY_SOCKET", "@unit")
	r := newRig(t)
	r.writeConfig(loaded)
	var err error
	r.cfg, err = config.Load(r.options.ConfigFile)
	require.NoError(t, err)
	a := r.agent()

	for text, want := range map[string]string{
		loaded: "",
		"# Two are enough.\nretention:\n  last: 2\nrecipients: []": "",
		"retention: {within: 30d}":                                 "retention.last retention.within: " + reload,
		loaded + "agent: {listen: ':1'}":                           "agent.listen: " + restart,
		loaded + "stores: [file:///mnt/backup]":                    "stores: swarmdr setup",
		"retention: {last: ":                                       ": " + reload,
	} {
		r.writeConfig(text)
		got := ""
		if u := a.findUnloaded(); u != nil {
			got = strings.Join(u.Fields, " ") + ": " + u.Command
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}

	require.WriteFile(t, r.options.ConfigFile, "")
	if advice := a.findUnloaded().Findings("m1")[0].Text; strings.Contains(advice, "systemctl") {
		t.Errorf("an emptied file is to be applied: %s", advice)
	}
}

// Two agents on one host cannot share a socket.
func TestInUse(t *testing.T) {
	r := newRig(t)
	r.start()
	if err := r.agent().Serve(t.Context(), nil); !errors.Is(err, rpc.ErrInUse) {
		t.Errorf("the second agent: %v", err)
	}
}

// Children get a copy of the accepted configuration, and none of systemd's variables.
func TestNew(t *testing.T) {
	r := newRig(t)
	t.Setenv("NOTIFY_SOCKET", filepath.Join(r.dir, "notify"))
	r.writeConfig("zone_label: rack\n")
	a, err := New(t.Context(), r.options, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	r.writeConfig("zone_label: room\n")
	copied := filepath.Join(r.cfg.StateDir, ConfigCopy)
	if cfg, err := config.Load(copied); err != nil || cfg.ZoneLabel != "rack" || a.dir != r.cfg.SwarmDir {
		t.Errorf("zone label %q, directory %s, %v", cfg.ZoneLabel, a.dir, err)
	}
	for entry, want := range map[string]bool{
		"SWARMDR_CONFIG=" + copied: true, "DOCKER_HOST=" + r.options.DockerHost: true, "NOTIFY_SOCKET=" + os.Getenv("NOTIFY_SOCKET"): false,
	} {
		if slices.Contains(a.program.env, entry) != want {
			t.Errorf("%s in the environment of children: %v", entry, !want)
		}
	}
}

// TestBackup requests a backup as another manager would.
func TestBackup(t *testing.T) {
	r := newRig(t)
	s := r.start()
	var steps []rpc.Step
	onStep := func(step rpc.Step) { steps = append(steps, step) }
	if _, err := s.Backup(t.Context(), rpc.BackupRequest{Mode: "cold"}, onStep); err == nil || !strings.Contains(err.Error(), errNoLease.Error()) {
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

// A request without the optional fields, as an older version sends it, accepts no risk.
func TestBackupDataPolicy(t *testing.T) {
	s := newRig(t).start()
	for _, c := range []struct {
		request          rpc.BackupRequest
		flags, hotReason string
	}{
		{rpc.BackupRequest{Mode: "cold"}, " --mode cold", ""},
		{rpc.BackupRequest{Mode: "cold", AllowDataMove: true}, " --mode cold --allow-data-move", ""},
		{rpc.BackupRequest{Mode: "cold", HotFallback: true}, "", "service db"},
		{rpc.BackupRequest{Mode: "hot", HotFallback: true}, " --mode hot", ""},
	} {
		c.request.LeaseOwner, c.request.LeaseNonce = "n1", "abc"
		result, err := s.Backup(t.Context(), c.request, nil)
		if err != nil || !strings.Contains(result.Snapshot, lockWait.String()+c.flags+" --lease ") || result.HotReason != c.hotReason {
			t.Errorf("%+v: %+v, %v", c.request, result, err)
		}
	}
}
