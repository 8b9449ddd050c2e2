package dockerd_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/pki"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
)

// stoppedBy returns an Outage whose record names the given process.
func stoppedBy(t *testing.T, pid int, start uint64) *dockerd.Outage {
	t.Helper()
	o := &dockerd.Outage{StateDir: require.TempDir(t)}
	require.WriteFile(t, filepath.Join(o.StateDir, "engine-down.json"), fmt.Sprintf(`{"pid":%d,"start_time":%d}`, pid, start))
	return o
}

// Only a running process causes ErrBusy. A wait for a process that cannot be inspected would never
// end.
func TestRestartAfterABusyProcess(t *testing.T) {
	cmd, start := sleeper(t)
	o := stoppedBy(t, cmd.Process.Pid, start)
	if restarted, err := o.RestartAfterCrash(t.Context(), false); restarted || !errors.Is(err, dockerd.ErrBusy) {
		t.Errorf("a running process: %v, %v", restarted, err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for _, wait := range []bool{false, true} {
		if _, err := o.RestartAfterCrash(ctx, wait); errors.Is(err, dockerd.ErrBusy) || !errors.Is(err, context.Canceled) {
			t.Errorf("cut off: %v", err)
		}
	}
	o = stoppedBy(t, 0, 1) // pidfd_open refuses it
	if _, err := o.RestartAfterCrash(t.Context(), false); err == nil || errors.Is(err, dockerd.ErrBusy) {
		t.Errorf("a process that cannot be inspected: %v", err)
	}
}

// A process that has exited but was not reaped counts as gone, however late the check runs.
func TestWaitGoneLooksOnce(t *testing.T) {
	cmd, start := sleeper(t)
	require.NoError(t, cmd.Process.Kill())
	require.NoError(t, dockerd.WaitGone(t.Context(), cmd.Process.Pid, start))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := dockerd.WaitGone(ctx, cmd.Process.Pid, start); err != nil {
		t.Errorf("a zombie: %v", err)
	}
}

// Only a caller that continues after dockerd has failed to start takes over the record.
func TestTakeOver(t *testing.T) {
	o, p := holdCase(t)
	require.NoError(t, p.Stop(t.Context()))
	require.WriteFile(t, filepath.Join(o.StateDir, "engine-down.json"), fmt.Sprintf(`{"pid":%d,"start_time":1,"node_id":""}`, os.Getpid()))
	p.fail = errors.New("no disk space")
	for range 2 {
		if tried, err := o.RestartAfterCrash(t.Context(), false); tried || !errors.Is(err, p.fail) {
			t.Errorf("restarted %v, %v", tried, err)
		}
	}
	require.NoError(t, o.TakeOver(t.Context()))
	if tried, err := o.RestartAfterCrash(t.Context(), false); tried || !errors.Is(err, dockerd.ErrBusy) {
		t.Errorf("restarted by another: %v, %v", tried, err)
	}
	p.fail = nil
	if err := o.Start(t.Context()); err != nil || p.server == nil {
		t.Errorf("start: %v", err)
	}
	o.Notice = func(text string) { t.Errorf("unexpected notice without an outage: %s", text) }
	require.NoError(t, o.TakeOver(t.Context()))
}

// If DOCKER_HOST points to another manager, the safety check would apply to that manager, so Stop
// refuses.
func TestStopOfAnotherHost(t *testing.T) {
	o, p := holdCase(t)
	o.SkipQuorumCheck, o.AllowOutage = false, true
	p.root, p.leads = o.StateDir, true
	dir := filepath.Join(p.root, "swarm", "certificates")
	require.NoError(t, os.MkdirAll(dir, 0o700))
	for _, id := range []string{"b", "a"} {
		require.NoError(t, os.Rename(pki.Named(t, id).Cert, filepath.Join(dir, "swarm-node.crt")))
		err := o.Stop(t.Context())
		if errors.Is(err, dockerd.ErrOtherHost) != (id == "b") || (p.server == nil) != (id == "a") {
			t.Errorf("this host is node %s, dockerd is node a: %v", id, err)
		}
	}
}
