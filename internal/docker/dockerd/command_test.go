package dockerd_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

func TestCommands(t *testing.T) {
	trace := filepath.Join(t.TempDir(), "trace")
	c := dockerd.Commands{
		StopArgv:  []string{"sh", "-c", "echo stop >>" + trace},
		StartArgv: []string{"sh", "-c", "echo start >>" + trace},
	}
	var _ dockerd.Control = c
	require.NoError(t, errors.Join(c.Stop(t.Context()), c.Start(t.Context())))
	if data, err := os.ReadFile(trace); err != nil || string(data) != "stop\nstart\n" {
		t.Errorf("%q, %v", data, err)
	}
}

func TestCommandErrorIncludesOutput(t *testing.T) {
	err := dockerd.Commands{StopArgv: []string{"sh", "-c", "echo out; echo no such engine >&2; exit 7"}}.Stop(t.Context())
	var failed *dockerd.CommandError
	if !errors.As(err, &failed) || failed.Output != "out\nno such engine" {
		t.Fatalf("got %v", err)
	}
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.ExitCode() != 7 {
		t.Errorf("exit code of %v", err)
	}
	if !strings.HasSuffix(err.Error(), "exit status 7\nout\nno such engine") {
		t.Errorf("text %q", err)
	}
}

func TestCommandOutputIsBounded(t *testing.T) {
	err := dockerd.Commands{StopArgv: []string{"sh", "-c", "head -c 100000 /dev/zero | tr '\\0' x; echo end; exit 1"}}.Stop(t.Context())
	var failed *dockerd.CommandError
	if !errors.As(err, &failed) || len(failed.Output) > 4096 || !strings.HasSuffix(failed.Output, "xend") {
		t.Errorf("%d bytes of output", len(failed.Output))
	}
}

func TestCommandTimeout(t *testing.T) {
	start := time.Now()
	c := dockerd.Commands{StopArgv: []string{"sh", "-c", "echo waiting; exec sleep 1000"}, Timeout: 2 * time.Second}
	err := c.Stop(t.Context())
	if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "waiting") {
		t.Errorf("got %v", err)
	}
	if took := time.Since(start); took > tier.Timeout {
		t.Errorf("took %v", took)
	}
}

// A background process that inherits the start command's output must neither block Start nor die when
// it writes later.
func TestCommandLeavesADaemon(t *testing.T) {
	wrote, returned := filepath.Join(t.TempDir(), "wrote"), filepath.Join(t.TempDir(), "returned")
	script := "(while ! [ -e " + returned + " ]; do sleep 0.1; done; echo late && echo late >&2 && touch " + wrote + ") &"
	defer require.WriteFile(t, returned, "") // lets the process exit even if the test fails
	if err := (dockerd.Commands{StartArgv: []string{"sh", "-c", script}, Timeout: 20 * time.Second}).Start(t.Context()); err != nil {
		t.Fatalf("it waits for the daemon: %v", err)
	}
	require.WriteFile(t, returned, "")
	require.Eventually(t, "the daemon's write", func() error {
		_, err := os.Stat(wrote)
		return err
	})
}

func TestCommandNotThere(t *testing.T) {
	for _, argv := range [][]string{nil, {"/nonexistent/stop"}} {
		if err := (dockerd.Commands{StopArgv: argv}).Stop(t.Context()); err == nil {
			t.Errorf("%q: no error", argv)
		}
	}
}

// A stop command keeps running when its swarmdr is killed. A start must not overtake it.
func TestStartWaitsForStop(t *testing.T) {
	dir := t.TempDir()
	c := dockerd.Commands{
		StopArgv:  []string{"sh", "-c", "echo stopping >> log; sleep 0.5; echo stopped >> log"},
		StartArgv: []string{"sh", "-c", "echo started >> log"},
		LockFile:  filepath.Join(dir, "lock"),
	}
	t.Chdir(dir)
	lock, err := durable.LockForChild(t.Context(), c.LockFile)
	require.NoError(t, err)
	orphan := exec.Command(c.StopArgv[0], c.StopArgv[1:]...)
	orphan.ExtraFiles = []*os.File{lock}
	require.NoError(t, orphan.Start())
	lock.Close()
	require.NoError(t, c.Start(t.Context()))
	log, err := os.ReadFile("log")
	if err != nil || string(log) != "stopping\nstopped\nstarted\n" {
		t.Errorf("%q, %v", log, err)
	}
	if err := orphan.Wait(); err != nil {
		t.Error(err)
	}
}
