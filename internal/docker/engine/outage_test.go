package engine_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/pki"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
)

// stoppedBy is an outage that this process did not begin.
func stoppedBy(t *testing.T, pid int, start uint64) *engine.Outage {
	t.Helper()
	o := &engine.Outage{StateDir: tempDir(t)}
	writeFile(t, filepath.Join(o.StateDir, "engine-down.json"), fmt.Sprintf(`{"pid":%d,"start_time":%d}`, pid, start))
	return o
}

// Only a process that is at work is busy: whoever waits for the end of one that
// cannot be looked at waits for ever.
func TestRecallOfABusyProcess(t *testing.T) {
	cmd, start := sleeper(t)
	o := stoppedBy(t, cmd.Process.Pid, start)
	if recalled, err := o.Recall(t.Context(), false); recalled || !errors.Is(err, engine.ErrBusy) {
		t.Errorf("at work: %v, %v", recalled, err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for _, wait := range []bool{false, true} {
		if _, err := o.Recall(ctx, wait); errors.Is(err, engine.ErrBusy) || !errors.Is(err, context.Canceled) {
			t.Errorf("cut off: %v", err)
		}
	}
	o = stoppedBy(t, 0, 1) // pidfd_open refuses it
	if _, err := o.Recall(t.Context(), false); err == nil || errors.Is(err, engine.ErrBusy) {
		t.Errorf("cannot be looked at: %v", err)
	}
}

// One that has ended and was not waited for is gone, however late that is seen.
func TestWaitGoneLooksOnce(t *testing.T) {
	cmd, start := sleeper(t)
	require.NoError(t, cmd.Process.Kill())
	require.NoError(t, engine.WaitGone(t.Context(), cmd.Process.Pid, start))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := engine.WaitGone(ctx, cmd.Process.Pid, start); err != nil {
		t.Errorf("a zombie: %v", err)
	}
}

// Who goes on without a daemon that does not start takes the record over; nobody
// else does.
func TestTakeOver(t *testing.T) {
	o, p := holdCase(t)
	require.NoError(t, p.Stop(t.Context()))
	writeFile(t, filepath.Join(o.StateDir, "engine-down.json"), fmt.Sprintf(`{"pid":%d,"start_time":1,"node_id":""}`, os.Getpid()))
	p.fail = errors.New("no room")
	for range 2 {
		if tried, err := o.Recall(t.Context(), false); !tried || !errors.Is(err, p.fail) {
			t.Errorf("recalled %v, %v", tried, err)
		}
	}
	if taken, err := o.TakeOver(t.Context()); !taken || !errors.Is(err, p.fail) {
		t.Errorf("taken %v, %v", taken, err)
	}
	if tried, err := o.Recall(t.Context(), false); tried || !errors.Is(err, engine.ErrBusy) {
		t.Errorf("recalled by another: %v, %v", tried, err)
	}
	p.fail = nil
	if err := o.Start(t.Context()); err != nil || p.server == nil {
		t.Errorf("start: %v", err)
	}
	if taken, err := o.TakeOver(t.Context()); taken || err != nil {
		t.Errorf("nothing is down: %v, %v", taken, err)
	}
}

// With DOCKER_HOST on another manager, that one is asked whether it may be stopped.
func TestStopOfAnotherHost(t *testing.T) {
	o, p := holdCase(t)
	o.Anyway, o.AllowOutage = false, true
	p.root, p.leads = o.StateDir, true
	dir := filepath.Join(p.root, "swarm", "certificates")
	require.NoError(t, os.MkdirAll(dir, 0o700))
	for _, id := range []string{"b", "a"} {
		require.NoError(t, os.Rename(pki.Named(t, id).Cert, filepath.Join(dir, "swarm-node.crt")))
		err := o.Stop(t.Context())
		if errors.Is(err, engine.ErrOtherHost) != (id == "b") || (p.server == nil) != (id == "a") {
			t.Errorf("this host is %s, the engine a: %v", id, err)
		}
	}
}
