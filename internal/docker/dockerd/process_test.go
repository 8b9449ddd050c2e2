package dockerd_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
)

func TestWaitGone(t *testing.T) {
	for _, c := range []struct {
		name string
		end  syscall.Signal
	}{{"SIGTERM", syscall.SIGTERM}, {"SIGKILL", syscall.SIGKILL}} {
		t.Run(c.name, func(t *testing.T) {
			cmd, start := sleeper(t)
			gone := make(chan error, 1)
			go func() { gone <- dockerd.WaitGone(t.Context(), cmd.Process.Pid, start) }()
			select {
			case err := <-gone:
				t.Fatalf("gone while alive: %v", err)
			case <-time.After(300 * time.Millisecond):
			}
			// The process is not reaped: a zombie counts as gone too.
			require.NoError(t, cmd.Process.Signal(c.end))
			select {
			case err := <-gone:
				if err != nil {
					t.Error(err)
				}
			case <-time.After(tier.Timeout):
				t.Error("not seen")
			}
		})
	}
}

func TestWaitGoneEndsWithItsContext(t *testing.T) {
	cmd, start := sleeper(t)
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if err := dockerd.WaitGone(ctx, cmd.Process.Pid, start); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v", err)
	}
}

func TestWaitGoneKnowsAnotherProcess(t *testing.T) {
	cmd, start := sleeper(t)
	if err := dockerd.WaitGone(t.Context(), cmd.Process.Pid, start+1); err != nil {
		t.Errorf("a reused pid: %v", err)
	}
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
	if err := dockerd.WaitGone(t.Context(), cmd.Process.Pid, start); err != nil {
		t.Errorf("a pid that is free: %v", err)
	}
	if _, err := dockerd.StartTime(cmd.Process.Pid); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("start of a process that is gone: %v", err)
	}
}

// The name of a process may contain text that looks like stat fields.
func TestStartTimeOfAnOddName(t *testing.T) {
	dir := t.TempDir()
	odd := dir + "/a) S 1 (b"
	sleep, err := exec.LookPath("sleep")
	require.NoError(t, err)
	data, err := os.ReadFile(sleep)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(odd, data, 0o755))
	plain, before := sleeper(t)
	_ = plain
	cmd := exec.Command(odd, "60")
	after := startSleeper(t, cmd)
	if after < before || after > before+1000 {
		t.Errorf("start time %d, but %d for a process that started just before it", after, before)
	}
}

func sleeper(t *testing.T) (*exec.Cmd, uint64) {
	t.Helper()
	cmd := exec.Command("sleep", "60")
	return cmd, startSleeper(t, cmd)
}

func startSleeper(t *testing.T, cmd *exec.Cmd) uint64 {
	t.Helper()
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	start, err := dockerd.StartTime(cmd.Process.Pid)
	require.NoError(t, err)
	return start
}
