package systemd_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

const (
	agentUnit   = "swarmdr.service"
	agentConfig = `unlock_key_file: credential:unlock-key
recipients: [%s]
schedules:
  - {name: cold, cron: "@yearly", run: [backup, --allow-outage]}
  - {name: hot, cron: "@yearly", run: [backup, --mode, hot]}
`
	quickEnd = "[Service]\nTimeoutAbortSec=3s\nRestartSec=1s\n"
	// The unit's watchdog timeout of two minutes is too long for the watchdog test. The other tests
	// need it on a busy machine.
	quickWatchdog = "WatchdogSec=6s\n"
)

// TestAgentUnderSystemd runs the agent in the shipped unit, on an autolocked swarm of one manager. The
// agent makes a hot and a cold backup, and unlocks dockerd.
func TestAgentUnderSystemd(t *testing.T) {
	t.Parallel()
	h := startAgentHost(t)
	t.Run("ready", func(t *testing.T) { h.testReady(t) })
	t.Run("schedules", func(t *testing.T) { h.testSchedules(t) })
	t.Run("shipping", func(t *testing.T) { h.testShipping(t) })
	h.wantNoKeyInJournal(t)
}

// TestAgentUnits tests the remaining features of the units.
func TestAgentUnits(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	h := startAgentHost(t)
	t.Run("verify", func(t *testing.T) { h.testVerify(t) })
	t.Run("reload", func(t *testing.T) { h.testReload(t) })
	t.Run("watchdog", func(t *testing.T) { h.testWatchdog(t) })
	t.Run("without the agent", func(t *testing.T) { h.testOneShot(t) })
	h.wantNoKeyInJournal(t)
}

// TestAgentWithTheEngineDown: whatever happens to the agent, dockerd is restarted, unless a recovery
// keeps it stopped.
func TestAgentWithTheEngineDown(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	h := startAgentHost(t)
	t.Run("held for a recovery", func(t *testing.T) { h.testHeld(t) })
	t.Run("killed", func(t *testing.T) { h.testKilled(t) })
	t.Run("stopped", func(t *testing.T) { h.testStopped(t) })
	h.wantNoKeyInJournal(t)
}

type agentHost struct{ *host }

// startAgentHost starts a host with a running agent.
func startAgentHost(t *testing.T) agentHost {
	t.Helper()
	h := agentHost{startHost(t)}
	h.install(t)
	h.must(t, "systemctl", "start", agentUnit)
	return h
}

func (h agentHost) wantNoKeyInJournal(t *testing.T) {
	t.Helper()
	journal := h.must(t, "journalctl", "--no-pager", "-u", "swarmdr*")
	key := strings.TrimPrefix(h.must(t, "cat", "/etc/swarmdr/unlock-key"), "SWMKEY-1-")
	if strings.Contains(journal, key) || !strings.Contains(journal, "a schedule has started") {
		t.Error("the journal holds the unlock key, or nothing")
	}
}

func (h agentHost) install(t *testing.T) {
	copyFile(t, program(t), h.path("/usr/local/bin/swarmdr"))
	for _, dir := range []string{"/etc/swarmdr", "/etc/systemd/system/swarmdr.service.d", "/etc/systemd/system/swarmdr-backup.service.d"} {
		h.must(t, "mkdir", "-p", dir)
	}
	for from, to := range map[string]string{
		"swarmdr.service": "", "swarmdr-backup.service": "", "swarmdr-backup.timer": "", "unlock-key.conf": "swarmdr.service.d",
	} {
		data, err := os.ReadFile(filepath.Join("../../../../schedules/systemd", from))
		require.NoError(t, err)
		require.WriteFile(t, h.path(filepath.Join("/etc/systemd/system", to, from)), string(data))
	}
	h.must(t, "cp", "/etc/systemd/system/swarmdr.service.d/unlock-key.conf", "/etc/systemd/system/swarmdr-backup.service.d/")
	h.dropIn(t, quickEnd)
	h.must(t, "docker", "swarm", "init", "--advertise-addr", "127.0.0.1", "--autolock")
	require.WriteFile(t, h.path("/etc/swarmdr/unlock-key"), h.must(t, "docker", "swarm", "unlock-key", "-q"))
	h.must(t, "chmod", "0600", "/etc/swarmdr/unlock-key")
	h.configure(t, fmt.Sprintf(agentConfig, h.must(t, "swarmdr", "key", "new", "/root/identity.txt")))
	h.must(t, "systemctl", "daemon-reload")
}

func (h agentHost) dropIn(t *testing.T, text string) {
	t.Helper()
	require.WriteFile(t, h.path("/etc/systemd/system/swarmdr.service.d/test.conf"), text)
	h.must(t, "systemctl", "daemon-reload")
}

func (h agentHost) configure(t *testing.T, text string) {
	require.WriteFile(t, h.path("/etc/swarmdr/config.yaml"), text)
}

func (h agentHost) testVerify(t *testing.T) {
	out := h.must(t, "systemd-analyze", "verify", agentUnit, "swarmdr-backup.service", "swarmdr-backup.timer")
	if strings.Contains(out, "swarmdr") {
		t.Errorf("systemd-analyze verify: %s", out)
	}
	// It fails if the exposure is above the threshold, in tenths.
	for _, unit := range []string{agentUnit, "swarmdr-backup.service"} {
		out = h.must(t, "systemd-analyze", "security", "--no-pager", "--threshold=20", unit)
		lines := strings.Split(out, "\n")
		t.Log(lines[len(lines)-1])
		if out := h.must(t, "systemctl", "show", "--property=LimitCORE,MemorySwapMax", unit); out != "MemorySwapMax=0\nLimitCORE=0" {
			t.Errorf("%s may leave keys on the disk: %s", unit, out)
		}
	}
}

func (h agentHost) testReady(t *testing.T) {
	if err := h.wantState(agentUnit, "active"); err != nil {
		t.Error(err)
	}
	// On a busy machine a poll may time out with a partial result.
	require.Eventually(t, "in its sandbox it sees all", func() error {
		status, r := h.show(t, "StatusText"), h.report(t)
		if !strings.Contains(status, "1 manager") || !r.Quorum.HasQuorum || !r.Local.KeyOpens || r.Local.Fsync == 0 || len(r.Local.Errors) > 0 {
			return fmt.Errorf("status %q, %+v", status, r.Local)
		}
		return nil
	})
	// A command in a shell can use the unit's credential too.
	if out := h.must(t, "swarmdr", "key", "check"); !strings.Contains(out, "current") {
		t.Errorf("key check by hand: %s", out)
	}
}

func (h agentHost) show(t *testing.T, property string) string {
	t.Helper()
	return strings.TrimPrefix(h.must(t, "systemctl", "show", "--property="+property, agentUnit), property+"=")
}

func (h agentHost) socket() *rpc.Socket { return rpc.OpenSocket(h.path("/run/swarmdr/agent.sock")) }

func (h agentHost) report(t *testing.T) (r health.Report) {
	t.Helper()
	s := h.socket()
	defer s.Close()
	require.Eventually(t, "the agent answers", func() (err error) {
		r, err = s.Report(t.Context())
		return err
	})
	return r
}

func (h agentHost) runSchedule(ctx context.Context, name string) (health.Run, error) {
	s := h.socket()
	defer s.Close()
	return s.Run(ctx, name)
}

// testSchedules: backups succeed in the unit's sandbox, and dockerd is unlocked again.
func (h agentHost) testSchedules(t *testing.T) {
	for _, name := range []string{"hot", "cold"} {
		run, err := h.runSchedule(t.Context(), name)
		if err != nil || run.Exit != 0 {
			t.Errorf("%s: %+v, %v", name, run, err)
		}
	}
	wantUp(t, h.host)
	if out := h.must(t, "docker", "info", "--format", "{{.Swarm.LocalNodeState}}"); out != "active" {
		t.Errorf("dockerd is %s", out)
	}
	require.Eventually(t, "the agent has seen the snapshots", func() error {
		if n := len(h.report(t).Snapshots); n != 1 {
			return fmt.Errorf("it reports %d", n)
		}
		return nil
	})
}

func (h agentHost) testReload(t *testing.T) {
	good, err := os.ReadFile(h.path("/etc/swarmdr/config.yaml"))
	require.NoError(t, err)
	h.configure(t, "schedules: 7\n")
	h.must(t, "systemctl", "reload", agentUnit)
	require.Eventually(t, "it says that it refuses", func() error {
		if s := h.must(t, "journalctl", "--no-pager", "-u", agentUnit); !strings.Contains(s, "the old one stays") {
			return errors.New("nothing in the journal")
		}
		return nil
	})
	if run, err := h.runSchedule(t.Context(), "hot"); err != nil || run.Exit != 0 {
		t.Errorf("after a bad file: %+v, %v", run, err)
	}
	h.configure(t, strings.ReplaceAll(string(good), "name: hot", "name: warm"))
	h.must(t, "systemctl", "reload", agentUnit)
	require.Eventually(t, "the new schedule is there", func() error {
		if name := h.report(t).Schedules[1].Name; name != "warm" {
			return fmt.Errorf("it has %s", name)
		}
		return nil
	})
}

// testWatchdog: a hanging agent is killed and restarted.
func (h agentHost) testWatchdog(t *testing.T) {
	h.dropIn(t, quickEnd+quickWatchdog)
	h.must(t, "systemctl", "restart", agentUnit)
	before := h.show(t, "MainPID")
	h.must(t, "kill", "-STOP", before)
	require.Eventually(t, "another agent runs", func() error {
		if pid := h.show(t, "MainPID"); pid == before || pid == "0" {
			return errors.New("not yet")
		}
		return h.wantState(agentUnit, "active")
	})
	if s := h.must(t, "journalctl", "--no-pager", "-u", agentUnit); !strings.Contains(s, "Watchdog timeout") {
		t.Errorf("it was not the watchdog:\n%s", s)
	}
	h.dropIn(t, quickEnd)
	h.must(t, "systemctl", "restart", agentUnit)
}

// down starts a cold backup and returns when dockerd is down. The backup stays suspended until it gets
// SIGCONT, so that it cannot finish before the test continues.
func (h agentHost) down(t *testing.T) (backup int) {
	t.Helper()
	require.WriteFile(t, h.path("/run/hold"), "")
	h.must(t, "mkdir", "-p", "/etc/systemd/system/docker.service.d")
	require.WriteFile(t, h.path("/etc/systemd/system/docker.service.d/hold.conf"), "[Service]\nExecStopPost=/bin/sh -c 'while [ -e /run/hold ]; do sleep 0.2; done'\n")
	h.must(t, "systemctl", "daemon-reload")
	s := h.socket()
	t.Cleanup(s.Close)
	go func() { _, _ = s.Run(context.WithoutCancel(t.Context()), "cold") }() // the test interrupts it
	require.Eventually(t, "dockerd is being stopped", func() error { return h.wantState("docker.service", "deactivating") })
	backup = h.stopBackup(t)
	require.NoError(t, os.Remove(h.path("/run/hold")))
	require.Eventually(t, "dockerd is stopped", func() error { return h.wantState("docker.service", "inactive") })
	return backup
}

// stopBackup sends SIGSTOP to the backup of this host, and returns its process ID.
func (h agentHost) stopBackup(t *testing.T) int {
	t.Helper()
	root, err := os.Stat(h.path("/"))
	require.NoError(t, err)
	commands, err := filepath.Glob("/proc/[0-9]*/cmdline")
	require.NoError(t, err)
	for _, file := range commands {
		command, _ := os.ReadFile(file) // the process may have exited
		if !strings.Contains(string(command), "\x00backup\x00--allow-outage") {
			continue
		}
		if its, err := os.Stat(filepath.Dir(file) + "/root/"); err != nil || !os.SameFile(root, its) {
			continue
		}
		pid, err := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		require.NoError(t, err)
		require.NoError(t, syscall.Kill(pid, syscall.SIGSTOP))
		return pid
	}
	t.Fatal("no backup runs")
	return 0
}

func (h agentHost) wantRecalled(t *testing.T) {
	t.Helper()
	require.Eventually(t, "dockerd is up again and its record gone", func() error {
		if _, err := os.Stat(h.path(downRecord)); !errors.Is(err, fs.ErrNotExist) {
			return errors.New("the record is still there")
		}
		return h.wantState("docker.service", "active")
	})
	wantUp(t, h.host)
	if out := h.must(t, "docker", "info", "--format", "{{.Swarm.LocalNodeState}}"); out != "active" {
		t.Errorf("dockerd is %s", out)
	}
}

// testKilled kills the agent and all its children, including the guard in its separate unit. The
// agent's unit restarts dockerd, and the next agent unlocks it. That agent starts only after dockerd
// is up, so it cannot have started dockerd.
func (h agentHost) testKilled(t *testing.T) {
	h.dropIn(t, quickEnd+"Restart=no\n")
	h.down(t)
	begin := time.Now()
	h.must(t, "systemctl", "kill", "--signal=KILL", "swarmdr-guard-*.service")
	h.must(t, "systemctl", "kill", "--signal=KILL", "--kill-whom=all", agentUnit)
	require.Eventually(t, "ExecStopPost starts dockerd", func() error { return h.wantState("docker.service", "active") })
	t.Logf("dockerd was up again after %v", time.Since(begin))
	h.dropIn(t, quickEnd)
	h.must(t, "systemctl", "start", agentUnit)
	h.wantRecalled(t)
	s := h.must(t, "journalctl", "--no-pager", "-u", agentUnit)
	if !strings.Contains(s, "an earlier run was killed while dockerd was stopped, so swarmdr started it again") {
		t.Errorf("the next agent does not say that it has unlocked it:\n%s", s)
	}
	if last := h.report(t).Schedules[0]; last.Failures != 1 {
		t.Errorf("the run that was cut off: %+v", last)
	}
}

func (h agentHost) testStopped(t *testing.T) {
	backup := h.down(t)
	h.must(t, "systemctl", "stop", "--no-block", agentUnit)
	require.Eventually(t, "the agent is to end", func() error { return h.wantState(agentUnit, "deactivating") })
	if err := syscall.Kill(backup, syscall.SIGCONT); err != nil {
		t.Error(err)
	}
	require.Eventually(t, "the agent has ended", func() error { return h.wantState(agentUnit, "inactive") })
	h.wantRecalled(t)
	if result := h.show(t, "Result"); result != "success" {
		t.Errorf("the unit ended with %s", result)
	}
}

func (h agentHost) testOneShot(t *testing.T) {
	before := strings.Count(h.must(t, "swarmdr", "snapshot", "list", "--long"), "hot")
	h.must(t, "systemctl", "start", "swarmdr-backup.service")
	if after := strings.Count(h.must(t, "swarmdr", "snapshot", "list", "--long"), "hot"); after != before+1 {
		t.Errorf("%d hot snapshots after %d", after, before)
	}
}
