package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// brokenControl is a daemon that does not start: a real one cannot be had so in a
// test of errors alone.
type brokenControl struct{ err error }

func (c brokenControl) Stop(context.Context) error  { return nil }
func (c brokenControl) Start(context.Context) error { return c.err }

// leftDown is an engine that the process has stopped.
func leftDown(t *testing.T, pid int, start uint64) *engine.Outage {
	t.Helper()
	o := &engine.Outage{StateDir: t.TempDir(), Control: brokenControl{errors.New("no room")}}
	writeDown(t, o.StateDir, pid, start)
	return o
}

func writeDown(t *testing.T, dir string, pid int, start uint64) {
	t.Helper()
	record := fmt.Sprintf(`{"pid":%d,"start_time":%d}`, pid, start)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "engine-down.json"), []byte(record), 0o600))
}

// TestRecallOfOthers: nobody is told to start dockerd by hand while another
// swarmdr exchanges its directories.
func TestRecallOfOthers(t *testing.T) {
	start, err := engine.StartTime(os.Getpid())
	require.NoError(t, err)
	s := &terminal.Streams{Err: &bytes.Buffer{}}
	err = recall(t.Context(), s, leftDown(t, os.Getpid(), start))
	if code := exitCode(err); code != exitRefused || hint(err) != "wait for it to end" {
		t.Errorf("at work: exit code %d, hint %q: %v", code, hint(err), err)
	}
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	if err := recall(gone, s, leftDown(t, os.Getpid(), start)); exitCode(interrupted(err)) != exitInterrupted {
		t.Errorf("cut off: %v", err)
	}
	// This process, but not its start: the pid was given out again.
	if err := recall(t.Context(), s, leftDown(t, os.Getpid(), start+1)); exitCode(err) != exitEngine {
		t.Errorf("does not start: exit code %d: %v", exitCode(err), err)
	}
}

// TestRecallOrGoOn: a recovery goes on without an engine that does not start, unless
// another swarmdr is at work with it; meanwhile no guard starts it.
func TestRecallOrGoOn(t *testing.T) {
	start, err := engine.StartTime(os.Getpid())
	require.NoError(t, err)
	said := &bytes.Buffer{}
	s := &terminal.Streams{Err: said}
	err = recallOrGoOn(t.Context(), s, leftDown(t, os.Getpid(), start))
	if code := exitCode(err); code != exitRefused || said.Len() > 0 {
		t.Errorf("at work: exit code %d: %v\n%s", code, err, said)
	}
	// This process, but not its start: the pid was given out again.
	o := leftDown(t, os.Getpid(), start+1)
	if err := recallOrGoOn(t.Context(), s, o); err != nil || !strings.Contains(said.String(), "going on without it: no room") {
		t.Errorf("does not start: %v\n%s", err, said)
	}
	if _, err := o.Recall(t.Context(), false); !errors.Is(err, engine.ErrBusy) {
		t.Errorf("a guard beside it: %v", err)
	}
}
