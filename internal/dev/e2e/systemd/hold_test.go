package systemd_test

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// orphanRecord is the record of a backup that was killed while dockerd was down. No process has such a
// high PID.
const orphanRecord = `{"pid":4194304,"start_time":1,"node_id":"","since":"2026-01-01T00:00:00Z"}`

// testHeld: a dockerd that a recovery keeps stopped stays stopped until an operator releases it,
// whatever starts it and whatever happens to the agent.
func (h agentHost) testHeld(t *testing.T) {
	h.hold(t)
	if out, err := h.docker(t, "start"); err != nil {
		t.Logf("it was stopped before it was up: %v: %s", err, out)
	}
	h.wantStoppedAgain(t, 1)
	h.wantHoldReported(t)

	require.WriteFile(t, h.path(downRecord), orphanRecord)
	h.must(t, "systemctl", "stop", agentUnit) // also runs ExecStopPost
	if err := h.wantNotActive("docker.service"); err != nil {
		t.Errorf("ExecStopPost: %v", err)
	}
	begin := time.Now()
	h.must(t, "systemctl", "start", agentUnit)
	t.Logf("the agent is ready after %v", time.Since(begin))
	if err := h.wantNotActive("docker.service"); err != nil {
		t.Errorf("the next agent: %v", err)
	}

	// At a reboot docker.service may be up before the agent.
	h.must(t, "systemctl", "stop", agentUnit)
	if out, err := h.docker(t, "start"); err != nil {
		t.Fatalf("start docker: %v: %s", err, out)
	}
	h.must(t, "systemctl", "start", agentUnit)
	h.wantStoppedAgain(t, 2)

	h.must(t, "swarmdr", "recover", "unfence")
	wantUp(t, h.host)
	h.unlock(t)
	require.Eventually(t, "the agent does not report it any more", func() error {
		if h.report(t).Local.Held != nil {
			return errors.New("it does")
		}
		return nil
	})
}

// docker runs systemctl on docker.service, after resetting its limit of 3 starts a minute.
func (h agentHost) docker(t *testing.T, verb string) (string, error) {
	t.Helper()
	h.must(t, "systemctl", "reset-failed", "docker.service")
	return h.run("systemctl", verb, "docker.service")
}

// hold locks dockerd first, because the agent refuses to stop a manager that follows a leader.
func (h agentHost) hold(t *testing.T) {
	t.Helper()
	if out, err := h.docker(t, "restart"); err != nil {
		t.Fatalf("restart docker: %v: %s", err, out)
	}
	require.Eventually(t, "the engine is locked", func() error {
		if out, err := h.run("docker", "info", "--format", "{{.Swarm.LocalNodeState}}"); out != "locked" {
			return errors.Join(errors.New(out), err)
		}
		return nil
	})
	o := &dockerd.Outage{
		Client: connect(t, h.dockerHost()), Control: &dockerd.Systemd{Address: h.bus()},
		StateDir: filepath.Dir(h.path(downRecord)),
	}
	require.NoError(t, o.Hold(t.Context(), recovery.Hold{Token: "7c1e9a02", From: "m3"}))
	if err := h.wantNotActive("docker.service"); err != nil {
		t.Error(err)
	}
	if out := h.must(t, "swarmdr", "recover", "evidence"); !strings.Contains(out, "engine   stopped") {
		t.Errorf("the socket that systemd leaves behind is mistaken for a running dockerd:\n%s", out)
	}
	h.must(t, "swarmdr", "log", "verify", "--unlock-key-file", "/etc/swarmdr/unlock-key") // while dockerd is stopped
}

// wantStoppedAgain waits until the agent has stopped dockerd for the nth time.
func (h agentHost) wantStoppedAgain(t *testing.T, n int) {
	t.Helper()
	require.Eventually(t, "the agent stops it again", func() error {
		if told := strings.Count(h.must(t, "journalctl", "--no-pager", "-u", agentUnit), "the agent stopped it again"); told < n {
			return errors.New("nothing in the journal")
		}
		return errors.Join(h.wantNotActive("docker.service"), h.wantNotActive("docker.socket"))
	})
}

func (h agentHost) wantHoldReported(t *testing.T) {
	t.Helper()
	require.Eventually(t, "the agent reports it", func() error {
		if held := h.report(t).Local.Held; held == nil || held.Token != "7c1e9a02" {
			return errors.New("it does not")
		}
		return nil
	})
	// If the agent is slow to respond, the commands collect the state themselves.
	if out, err := h.run("swarmdr", "metrics", "--unlock-key-file", "/etc/swarmdr/unlock-key"); !strings.Contains(out, "\nswarmdr_engine_held 1\n") {
		t.Errorf("metrics: %v\n%s", err, out)
	}
	out, err := h.run("swarmdr", "quorum", "--unlock-key-file", "/etc/swarmdr/unlock-key")
	if err == nil || !strings.Contains(out, "is kept stopped for a recovery on m3") || !strings.Contains(out, "`swarmdr recover unfence`") {
		t.Errorf("quorum: %v\n%s", err, out)
	}
}

func (h agentHost) unlock(t *testing.T) {
	t.Helper()
	c := connect(t, h.dockerHost())
	require.NoError(t, c.Unlock(t.Context(), h.must(t, "cat", "/etc/swarmdr/unlock-key")))
	st, err := c.Status(t.Context())
	require.NoError(t, err)
	require.NoError(t, c.WaitReachable(t.Context(), st.NodeID))
}

func connect(t *testing.T, host string) *engine.Client {
	t.Helper()
	c, err := engine.Connect(host, engine.Options{})
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}
