package agent

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
)

// fakeControl replaces the commands that stop and start dockerd. It is a fake so that they can fail;
// internal/dev/e2e uses a real dockerd.
type fakeControl struct{ *rig }

const controlFailure = "systemd does not answer"

// withControl configures commands that count their calls. The stop removes dockerd's socket.
func (r *rig) withControl() fakeControl {
	const script = `cd "$0"; [ "$1" = start ] || rm -f docker.sock; echo "$1" >>asked; ! cat failure 2>/dev/null`
	r.cfg.Engine.Stop = []string{"sh", "-c", script, r.dir, "stop"}
	r.cfg.Engine.Start = []string{"sh", "-c", script, r.dir, "start"}
	return fakeControl{r}
}

func (c fakeControl) fail() { require.WriteFile(c.T, filepath.Join(c.dir, "failure"), controlFailure) }

func (c fakeControl) repair() { require.NoError(c, os.Remove(filepath.Join(c.dir, "failure"))) }

func isControlFailure(err error) bool {
	failed, ok := errors.AsType[*dockerd.CommandError](err)
	return ok && failed.Output == controlFailure
}

// listen serves dockerd's socket, and answers every request with the status.
func (c fakeControl) listen(status int) {
	l, err := net.Listen("unix", filepath.Join(c.dir, "docker.sock"))
	require.NoError(c, err)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Api-Version", "1.44")
		w.WriteHeader(status)
	})}
	server.SetKeepAlivesEnabled(false) // an idle connection would stop the clock of synctest
	go server.Serve(l)
	c.Cleanup(func() { server.Close() })
}

// The agent starts a dockerd that a killed run left stopped, and retries until it is up.
func TestRestartEngine(t *testing.T) {
	r := newRig(t)
	c := r.withControl()
	c.listen(http.StatusOK)
	c.fail()
	// The process ID is in use, but by a process with another start time.
	record := fmt.Sprintf(`{"pid": %d, "start_time": 1, "since": "2026-01-01T00:00:00Z"}`, os.Getpid())
	require.WriteFile(t, filepath.Join(r.cfg.StateDir, "engine-down.json"), record)
	a := r.agent()
	synctest.Test(t, func(t *testing.T) {
		done := make(chan error, 1)
		go func() { done <- a.restartEngine(t.Context()) }()
		time.Sleep(2*restartInterval + time.Second)
		if starts, errs := r.calls("start"), strings.Count(r.log.String(), "dockerd does not start"); starts != 3 || errs != 3 || len(done) > 0 {
			t.Fatalf("%d starts, %d errors, %d results\n%s", starts, errs, len(done), r.log)
		}
		c.repair()
		require.NoError(t, <-done)
	})
	if since, err := dockerd.OutageSince(r.cfg.StateDir); err != nil || !since.IsZero() || r.calls("start") != 4 {
		t.Errorf("stopped since %v, %d starts, %v", since, r.calls("start"), err)
	}
	if !strings.Contains(r.log.String(), "an earlier run was killed while dockerd was stopped") {
		t.Errorf("the restart is not logged:\n%s", r.log)
	}
}

func TestHold(t *testing.T) {
	r := newRig(t)
	c := r.withControl()
	a := r.agent()
	p, err := a.Hold(t.Context(), rpc.HoldRequest{Token: "token", From: "m3"})
	if err != nil || p.NodeID != "child" || !strings.Contains(p.Hostname, "--dir "+r.cfg.SwarmDir) || r.calls("stop") != 1 {
		t.Errorf("%+v, %v, %d stops", p, err, r.calls("stop"))
	}
	if h, err := dockerd.ReadHold(r.cfg.StateDir); err != nil || h == nil || h.Token != "token" || h.From != "m3" {
		t.Errorf("held %+v, %v", h, err)
	}
	if _, err := a.Hold(t.Context(), rpc.HoldRequest{Token: "token", From: "m4"}); !errors.Is(err, rpc.ErrHeld) || r.calls("stop") != 1 {
		t.Errorf("for another: %v, %d stops", err, r.calls("stop"))
	}
	c.fail()
	if _, err := a.Hold(t.Context(), rpc.HoldRequest{Token: "token", From: "m3"}); !isControlFailure(err) {
		t.Errorf("%v", err)
	}
	if _, err := a.Release(t.Context(), rpc.HoldRequest{Token: "token", From: "m3"}); !isControlFailure(err) {
		t.Errorf("%v", err)
	}
	if _, err := a.Release(t.Context(), rpc.HoldRequest{Token: "token", From: "m4"}); err != nil {
		t.Errorf("what another one holds: %v", err)
	}
}

// An agent resumes an interrupted release when it starts.
func TestInterruptedRelease(t *testing.T) {
	r := newRig(t)
	c := r.withControl()
	a := r.agent()
	if _, err := a.Hold(t.Context(), rpc.HoldRequest{Token: "token", From: "m3"}); err != nil {
		t.Fatal(err)
	}
	c.fail()
	if _, err := a.Release(t.Context(), rpc.HoldRequest{Token: "token", From: "m3"}); !isControlFailure(err) {
		t.Fatal(err)
	}
	c.repair()
	r.start()
	require.Until(r, "dockerd is started", func() bool { return r.calls("start") > 1 && r.calls("stop") == 1 })
}

func TestEvidence(t *testing.T) {
	r := newRig(t)
	a := r.agent()
	if p, err := a.Evidence(t.Context()); err != nil || p.NodeID != "child" || p.Term != 7 {
		t.Errorf("%+v, %v", p, err)
	}
	a = r.agent()
	a.program.env = append(a.program.env, fakeEnv+"FAIL=yes")
	if _, err := a.Evidence(t.Context()); !errors.Is(err, errkind.NoLog) || !strings.Contains(err.Error(), "the directory is gone") {
		t.Errorf("%v", err)
	}
}

// An agent that starts while a recovery keeps dockerd stopped enforces the stop.
func TestKeepHeld(t *testing.T) {
	r := newRig(t)
	c := r.withControl()
	if _, err := r.agent().Hold(t.Context(), rpc.HoldRequest{Token: "token", From: "m3"}); err != nil {
		t.Fatal(err)
	}
	c.listen(http.StatusInternalServerError) // its host was rebooted
	r.start()
	require.Until(r, "it is stopped again", func() bool { return r.calls("stop") == 2 })
	require.Until(r, "and that is logged", func() bool {
		return strings.Contains(r.log.String(), "the agent stopped it again") && strings.Contains(r.log.String(), "recovery=token")
	})
}

// Neither a Hold request nor the autopilot stops a dockerd that would not start again.
func TestStopIsRefused(t *testing.T) {
	r := newRig(t)
	c := r.withControl()
	c.listen(http.StatusInternalServerError)
	r.cfg.Engine.Start = []string{"/no/such/program"}
	a := r.agent()
	_, holdErr := a.Hold(t.Context(), rpc.HoldRequest{Token: "token", From: "m3"})
	for name, err := range map[string]error{"hold": holdErr, "autopilot": a.stopAndStartEngine(t.Context())} {
		if _, ran := errors.AsType[*dockerd.CommandError](err); ran || !errors.Is(err, dockerd.ErrNoRestart) {
			t.Errorf("%s: %v", name, err)
		}
	}
	hold, err := dockerd.ReadHold(r.cfg.StateDir)
	require.NoError(t, err)
	if since, err := dockerd.OutageSince(r.cfg.StateDir); err != nil || !since.IsZero() || hold != nil || r.calls("stop") != 0 {
		t.Errorf("stopped since %v, held %+v, %d stops, %v", since, hold, r.calls("stop"), err)
	}
}
