package agent

import (
	"context"
	"errors"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
)

// countedControl is a daemon that is a listening socket, which Stop closes.
type countedControl struct {
	starts, stops atomic.Int32
	l             atomic.Pointer[net.Listener]
	fail          error
}

func (c *countedControl) Start(context.Context) error {
	c.starts.Add(1)
	return c.fail
}

func (c *countedControl) Stop(context.Context) error {
	c.stops.Add(1)
	if l := c.l.Swap(nil); l != nil {
		_ = (*l).Close()
	}
	return c.fail
}

func (c *countedControl) listen(t *testing.T, host string) {
	t.Helper()
	l, err := net.Listen("unix", strings.TrimPrefix(host, "unix://"))
	require.NoError(t, err)
	c.l.Store(&l)
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_ = conn.Close() // it answers nothing
		}
	}()
}

// withControl gives the agent a fake daemon that counts starts and stops. internal/dev/e2e has
// real ones.
func (r *rig) withControl() *countedControl {
	c := &countedControl{}
	r.o.Outage = func(cfg config.Config) (*dockerd.Outage, error) {
		client, err := engine.Connect(r.o.Host, engine.Options{})
		return &dockerd.Outage{Client: client, Control: c, StateDir: cfg.StateDir}, err
	}
	return c
}

func (r *rig) holder() *Agent {
	r.Helper()
	if err := os.MkdirAll(r.o.Config.StateDir, 0o700); err != nil {
		r.Fatal(err)
	}
	a := &Agent{Options: r.o}
	a.conf.Store(&a.Options.Config)
	return a
}

func TestHold(t *testing.T) {
	r := newRig(t)
	c := r.withControl()
	a := r.holder()
	p, err := a.Hold(t.Context(), rpc.HoldRequest{Token: "token", From: "m3"})
	if err != nil || p.NodeID != "child" || !strings.Contains(p.Hostname, "--dir "+r.o.Dir) || c.stops.Load() != 1 {
		t.Errorf("%+v, %v, %d stops", p, err, c.stops.Load())
	}
	if h, err := dockerd.ReadHold(r.o.Config.StateDir); err != nil || h == nil || h.Token != "token" || h.From != "m3" {
		t.Errorf("held %+v, %v", h, err)
	}
	if _, err := a.Hold(t.Context(), rpc.HoldRequest{Token: "token", From: "m4"}); !errors.Is(err, rpc.ErrHeld) || c.stops.Load() != 1 {
		t.Errorf("for another: %v, %d stops", err, c.stops.Load())
	}
	c.fail = errors.New("systemd does not answer")
	if _, err := a.Hold(t.Context(), rpc.HoldRequest{Token: "token", From: "m3"}); !errors.Is(err, c.fail) {
		t.Errorf("%v", err)
	}
	if _, err := a.Release(t.Context(), rpc.HoldRequest{Token: "token", From: "m3"}); !errors.Is(err, c.fail) {
		t.Errorf("%v", err)
	}
	if _, err := a.Release(t.Context(), rpc.HoldRequest{Token: "token", From: "m4"}); err != nil {
		t.Errorf("what another one holds: %v", err)
	}
}

// An agent that starts after a release was cut off goes on with it.
func TestReleaseIsCutOff(t *testing.T) {
	r := newRig(t)
	c := r.withControl()
	a := r.holder()
	if _, err := a.Hold(t.Context(), rpc.HoldRequest{Token: "token", From: "m3"}); err != nil {
		t.Fatal(err)
	}
	c.fail = errors.New("systemd does not answer")
	if _, err := a.Release(t.Context(), rpc.HoldRequest{Token: "token", From: "m3"}); !errors.Is(err, c.fail) {
		t.Fatal(err)
	}
	c.fail = nil
	r.start()
	require.Until(r, "the engine is started", func() bool { return c.starts.Load() > 1 && c.stops.Load() == 1 })
}

func TestEvidence(t *testing.T) {
	r := newRig(t)
	r.withControl()
	a := r.holder()
	if p, err := a.Evidence(t.Context()); err != nil || p.NodeID != "child" || p.Term != 7 {
		t.Errorf("%+v, %v", p, err)
	}
	a = r.holder()
	a.Options.Env = append(a.Options.Env, childEnv+"FAIL=yes")
	if _, err := a.Evidence(t.Context()); err == nil || !strings.Contains(err.Error(), "the directory is gone") {
		t.Errorf("%v", err)
	}
}

// An agent that starts while its engine is held keeps it stopped.
func TestKeepHeld(t *testing.T) {
	r := newRig(t)
	c := r.withControl()
	if _, err := r.holder().Hold(t.Context(), rpc.HoldRequest{Token: "token", From: "m3"}); err != nil {
		t.Fatal(err)
	}
	c.listen(t, r.o.Host) // its host was rebooted
	r.start()
	require.Until(r, "it is stopped again", func() bool { return c.stops.Load() == 2 && c.l.Load() == nil })
	require.Until(r, "and that is told", func() bool {
		return strings.Contains(r.log.String(), "the agent stopped it again") && strings.Contains(r.log.String(), "recovery=token")
	})
}
