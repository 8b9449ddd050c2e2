package systemd_test

import (
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
)

func TestSystemd(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	h := startHost(t)
	t.Run("a stopped daemon stays down when docker.sock is touched", func(t *testing.T) { testStaysDown(t, h) })
	t.Run("start brings back both", func(t *testing.T) { testStartBringsBack(t, h) })
	t.Run("both are idempotent", func(t *testing.T) { testIdempotent(t, h) })
	t.Run("a process that takes over starts both", func(t *testing.T) { testTakeOver(t, h) })
	t.Run("more starts than systemd allows", func(t *testing.T) { testManyStarts(t, h) })
	t.Run("a daemon that ignores SIGTERM is killed", func(t *testing.T) { testKill(t, h) })
	t.Run("a daemon that waits for its containers is waited for", func(t *testing.T) { testUnitStopTimeout(t, h) })
	t.Run("units that need the daemon", func(t *testing.T) { testDependents(t, h) })
	t.Run("a daemon that does not start", func(t *testing.T) { testBroken(t, h) })
	t.Run("no such unit", func(t *testing.T) { testNoUnit(t, h) })
	t.Run("the command of a daemon that is down", func(t *testing.T) { testCommandLine(t, h) })
	t.Run("a command as a unit", func(t *testing.T) { testOneShot(t, h) })
}

// The test first reproduces the problem that Stop avoids, to show that it can fail.
func testStaysDown(t *testing.T, h *host) {
	if out, err := h.run("systemctl", "stop", "docker.service"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	touch(h)
	require.Eventually(t, "docker.service alone stopped, then a touch", func() error {
		return h.wantState("docker.service", "active")
	})

	s := &dockerd.Systemd{Address: h.bus(), Notice: func(text string) { t.Errorf("notice: %s", text) }}
	start := time.Now()
	require.NoError(t, s.Stop(t.Context()))
	t.Logf("stopped in %v", time.Since(start))
	for range 10 {
		touch(h)
		time.Sleep(50 * time.Millisecond)
	}
	for _, unit := range []string{"docker.service", "docker.socket"} {
		if err := h.wantState(unit, "inactive"); err != nil {
			t.Error(err)
		}
	}
	require.NoError(t, s.Start(t.Context()))
}

func touch(h *host) {
	if conn, err := net.Dial("unix", h.path("/run/docker.sock")); err == nil {
		_ = conn.Close()
	}
}

func testStartBringsBack(t *testing.T, h *host) {
	s := &dockerd.Systemd{Address: h.bus()}
	require.NoError(t, s.Stop(t.Context()))
	require.NoError(t, s.Start(t.Context()))
	wantUp(t, h)
}

func wantUp(t *testing.T, h *host) {
	t.Helper()
	for _, unit := range []string{"docker.service", "docker.socket"} {
		if err := h.wantState(unit, "active"); err != nil {
			t.Error(err)
		}
	}
	c, err := engine.Connect(h.dockerHost(), engine.Options{})
	require.NoError(t, err)
	defer c.Close()
	if err := c.WaitAPI(t.Context()); err != nil {
		t.Error(err)
	}
}

func testIdempotent(t *testing.T, h *host) {
	s := &dockerd.Systemd{Address: h.bus()}
	for _, step := range []func() error{
		func() error { return s.Start(t.Context()) },
		func() error { return s.Stop(t.Context()) },
		func() error { return s.Stop(t.Context()) },
		func() error { return s.Start(t.Context()) },
		func() error { return s.Start(t.Context()) },
	} {
		require.NoError(t, step())
	}
	wantUp(t, h)
}

func testTakeOver(t *testing.T, h *host) {
	require.NoError(t, (&dockerd.Systemd{Address: h.bus()}).Stop(t.Context()))
	require.NoError(t, (&dockerd.Systemd{Address: h.bus()}).Start(t.Context()))
	wantUp(t, h)
}

// docker.service has StartLimitBurst=3 in 60 s.
func testManyStarts(t *testing.T, h *host) {
	s := &dockerd.Systemd{Address: h.bus()}
	for range 5 {
		require.NoError(t, s.Stop(t.Context()))
		require.NoError(t, s.Start(t.Context()))
	}
	wantUp(t, h)
}

func testKill(t *testing.T, h *host) {
	h.addUnit(t, "stubborn.service", `[Service]
Type=notify
NotifyAccess=all
ExecStart=/bin/sh -c 'trap "" TERM; sleep 1000 & systemd-notify --ready; while :; do wait; done'
KillMode=process
Restart=always
`)
	var notices []string
	s := &dockerd.Systemd{
		Service: "stubborn.service", Socket: "stubborn.socket", Address: h.bus(),
		StopTimeout: time.Second, Notice: func(text string) { notices = append(notices, text) },
	}
	require.NoError(t, s.Start(t.Context()))
	start := time.Now()
	require.NoError(t, s.Stop(t.Context()))
	if took := time.Since(start); took < time.Second || took > 80*time.Second { // systemd itself kills after 90 s
		t.Errorf("stopped in %v with a limit of 1s", took)
	}
	if len(notices) != 1 || !strings.Contains(notices[0], "stubborn.service") {
		t.Errorf("notices %q", notices)
	}
	if out, err := h.run("pgrep", "-f", "^sleep 1000"); err != nil {
		t.Errorf("its child was killed too: %v %s", err, out)
	}
	time.Sleep(300 * time.Millisecond) // Restart=always waits 100 ms
	if err := h.wantState("stubborn.service", "failed"); err != nil {
		t.Error(err)
	}
	if err := s.Start(t.Context()); err != nil {
		t.Fatalf("start after a kill: %v", err)
	}
	require.NoError(t, s.Stop(t.Context()))
}

// A dockerd that waits for its containers gets the full stop timeout of its unit. systemd then kills a
// dockerd that has not stopped.
func testUnitStopTimeout(t *testing.T, h *host) {
	const unit = "[Service]\nType=notify\nNotifyAccess=all\nKillMode=process\nTimeoutStopSec=%d\n" +
		`ExecStart=/bin/sh -c 'trap "%s" TERM; systemd-notify --ready; while :; do sleep 0.1; done'` + "\n"
	h.addUnit(t, "waits.service", fmt.Sprintf(unit, 60, "sleep 3; exit 0"))
	h.addUnit(t, "never.service", fmt.Sprintf(unit, 3, ""))
	for service, state := range map[string]string{"waits.service": "inactive", "never.service": "failed"} {
		s := &dockerd.Systemd{
			Service: service, Socket: "none.socket", Address: h.bus(), StopTimeout: time.Second, WaitForUnit: true,
			Notice: func(text string) { t.Errorf("notice: %s", text) },
		}
		if err := errors.Join(s.Start(t.Context()), s.Stop(t.Context()), h.wantState(service, state)); err != nil {
			t.Errorf("%s: %v", service, err)
		}
	}
}

// One dependent unit takes longer to stop than dockerd's timeout, a second depends only on the first,
// and a third fails to restart.
func testDependents(t *testing.T, h *host) {
	const unit = "[Unit]\nRequires=%[1]s\nAfter=%[1]s\n[Service]\nType=exec\nExecStart=sleep 1001\n%[2]s"
	h.addUnit(t, "slow.service", fmt.Sprintf(unit, "docker.service", "ExecStop=sleep 3\n"))
	h.addUnit(t, "above.service", fmt.Sprintf(unit, "slow.service", ""))
	h.addUnit(t, "once.service", fmt.Sprintf(unit, "docker.service", "ExecStartPre=mkdir /run/once\n"))
	h.addUnit(t, "idle.service", fmt.Sprintf(unit, "docker.service", ""))
	h.must(t, "systemctl", "start", "above.service", "once.service")
	note := filepath.Join(require.TempDir(t), "dependents.json")
	s := &dockerd.Systemd{
		Address: h.bus(), Note: note, StopTimeout: 2 * time.Second,
		Notice: func(text string) { t.Errorf("notice: %s", text) },
	}
	for range 2 {
		require.NoError(t, s.Stop(t.Context()))
	}
	var notices []string
	s = &dockerd.Systemd{Address: h.bus(), Note: note, Notice: func(text string) { notices = append(notices, text) }}
	require.NoError(t, s.Start(t.Context()))
	for range 2 {
		s.StartDependents(t.Context())
	}
	wantUp(t, h)
	for unit, want := range map[string]string{"slow.service": "active", "above.service": "active", "once.service": "failed", "idle.service": "inactive"} {
		if err := h.wantState(unit, want); err != nil {
			t.Error(err)
		}
	}
	if len(notices) != 1 || !strings.Contains(notices[0], "start once.service: ") {
		t.Errorf("notices %q", notices)
	}
	h.must(t, "systemctl", "stop", "above.service", "slow.service")
}

func testBroken(t *testing.T, h *host) {
	h.addUnit(t, "broken.service", "[Service]\nType=notify\nExecStart=/bin/false\n")
	s := &dockerd.Systemd{Service: "broken.service", Socket: "broken.socket", Address: h.bus()}
	err := s.Start(t.Context())
	if err == nil || !strings.HasPrefix(err.Error(), "start broken.service: ") || !strings.Contains(err.Error(), "failed") {
		t.Errorf("start: %v", err)
	}
}

func testNoUnit(t *testing.T, h *host) {
	s := &dockerd.Systemd{Service: "nosuch.service", Address: h.bus()}
	if err := s.Stop(t.Context()); err == nil || !strings.Contains(err.Error(), "nosuch.service") {
		t.Errorf("stop: %v", err)
	}
	if err := s.Start(t.Context()); err == nil || !strings.Contains(err.Error(), "nosuch.service") {
		t.Errorf("start: %v", err)
	}
	wantUp(t, h) // docker.socket must not have gone down with it
}

func TestSystemdWithoutABus(t *testing.T) {
	s := &dockerd.Systemd{Address: fmt.Sprintf("unix:path=%s/nobody", t.TempDir())}
	if err := s.Stop(t.Context()); err == nil || !strings.HasPrefix(err.Error(), "connect to systemd: ") {
		t.Errorf("stop: %v", err)
	}
}

func testCommandLine(t *testing.T, h *host) {
	h.addUnit(t, "moved.service", "[Service]\nEnvironment=\"OPTS=-D --live-restore\"\nEnvironmentFile=-/etc/nothing\nExecStart=/bin/false -H fd:// --data-root \"/data/of docker\" $OPTS\n")
	for unit, want := range map[string][]string{
		"moved.service":   {"/bin/false", "-H", "fd://", "--data-root", "/data/of docker", "-D", "--live-restore"},
		"nowhere.service": nil,
	} {
		got, err := (&dockerd.Systemd{Address: h.bus(), Service: unit}).Unit(t.Context())
		if err != nil || !slices.Equal(got.Argv, want) {
			t.Errorf("%s: %+v, %v", unit, got, err)
		}
	}
}
