package dockerd_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// fakeDockerd is a manager that its Control starts and stops, with or without a leader. It is a fake
// because a real dockerd cannot gain or lose its leader on demand.
type fakeDockerd struct {
	socket string
	server *httptest.Server
	leads  bool
	starts int
	fail   error // returned by Start
	root   string
}

func (p *fakeDockerd) Start(context.Context) error {
	if p.fail != nil || p.server != nil {
		return p.fail
	}
	l, err := net.Listen("unix", p.socket)
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/_ping", func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Api-Version", "1.44") })
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch {
		case filepath.Base(r.URL.Path) == "info":
			fmt.Fprintf(w, `{"DockerRootDir":%q,"Swarm":{"NodeID":"a","LocalNodeState":"active","ControlAvailable":true}}`, p.root)
		case p.leads:
			fmt.Fprint(w, `[{"ID":"a","ManagerStatus":{"Leader":true,"Reachability":"reachable"}}]`)
		default:
			w.WriteHeader(http.StatusServiceUnavailable)
			fmt.Fprint(w, `{"message":"rpc error: code = Unknown desc = The swarm does not have a leader."}`)
		}
	})
	p.starts++
	// An http.Server may close its listener after Close has returned, and so unlink the socket of the
	// next start. An httptest.Server closes it at once.
	p.server = &httptest.Server{Listener: l, Config: &http.Server{Handler: mux}}
	p.server.Start()
	return nil
}

func (p *fakeDockerd) Stop(context.Context) error {
	if p.server != nil {
		p.server.Close()
		p.server = nil
	}
	return nil
}

func holdCase(t *testing.T) (*dockerd.Outage, *fakeDockerd) {
	t.Helper()
	dir := require.TempDir(t)
	p := &fakeDockerd{socket: filepath.Join(dir, "sock")}
	require.NoError(t, p.Start(t.Context()))
	t.Cleanup(func() { _ = p.Stop(context.Background()) })
	o := &dockerd.Outage{
		Client: connect(t, "unix://"+p.socket), Control: p, StateDir: dir, SkipQuorumCheck: true,
		Guard: func(context.Context) error { return nil },
	}
	return o, p
}

func wantHeld(t *testing.T, o *dockerd.Outage, token string) {
	t.Helper()
	h, err := dockerd.ReadHold(o.StateDir)
	if err != nil || (h == nil) != (token == "") || h != nil && (h.Token != token || h.Since.IsZero()) {
		t.Errorf("held %+v, %v", h, err)
	}
}

// A hold keeps dockerd stopped until the release, whoever tries to start it.
func TestHold(t *testing.T) {
	o, p := holdCase(t)
	if err := o.Stop(t.Context()); err != nil { // stopped for a backup
		t.Fatal(err)
	}
	for _, token := range []string{"first", "second"} { // a new plan on the same manager
		require.NoError(t, o.Hold(t.Context(), recovery.Hold{Token: token, From: "m3"}))
		wantHeld(t, o, token)
	}
	if err := o.Start(t.Context()); !errors.Is(err, recovery.ErrHeld) {
		t.Errorf("start: %v", err)
	}
	if recalled, err := o.RestartAfterCrash(t.Context(), false); recalled || err != nil {
		t.Errorf("recalled %v, %v", recalled, err)
	}
	if ran, err := o.KeepHeld(t.Context()); ran || err != nil {
		t.Errorf("it ran %v, %v", ran, err)
	}
	if p.server != nil || p.starts != 1 {
		t.Fatalf("started %d times", p.starts)
	}
	// The host was rebooted.
	require.NoError(t, p.Start(t.Context()))
	p.leads = true // with other managers that were also rebooted
	if ran, err := o.KeepHeld(t.Context()); !ran || err != nil || p.server != nil {
		t.Errorf("it ran %v, %v", ran, err)
	}
	p.leads = false
	if h, err := o.Release(t.Context(), "m4"); h != nil || err != nil || p.server != nil {
		t.Errorf("released to another: %+v, %v", h, err)
	}
	p.fail = errors.New("no disk space")
	if _, err := o.Release(t.Context(), "m3"); !errors.Is(err, p.fail) {
		t.Errorf("release: %v", err)
	}
	wantHeld(t, o, "")
	p.fail = nil
	if h, err := o.Release(t.Context(), "m3"); err != nil || h == nil || p.server == nil {
		t.Errorf("released %+v, %v", h, err)
	}
	wantHeld(t, o, "")
	if recalled, err := o.RestartAfterCrash(t.Context(), false); recalled || err != nil {
		t.Errorf("the record of the backup is left: %v, %v", recalled, err)
	}
	if h, err := o.Release(t.Context(), ""); h != nil || err != nil {
		t.Errorf("released again: %+v, %v", h, err)
	}
}

// cutOff returns a dockerd with a hold whose Release failed to start it.
func cutOff(t *testing.T) (*dockerd.Outage, *fakeDockerd) {
	t.Helper()
	o, p := holdCase(t)
	require.NoError(t, o.Hold(t.Context(), recovery.Hold{Token: "first", From: "m3"}))
	if h, err := o.FinishRelease(t.Context()); h != nil || err != nil || p.server != nil {
		t.Fatalf("nobody has released it: %+v, %v", h, err)
	}
	p.fail = errors.New("no disk space")
	if _, err := o.Release(t.Context(), "m3"); !errors.Is(err, p.fail) {
		t.Fatalf("release: %v", err)
	}
	p.fail = nil
	return o, p
}

// A recorded release stays in effect wherever it was interrupted: dockerd may be started, is not
// stopped again, and comes up.
func TestReleaseIsCutOff(t *testing.T) {
	for name, meanwhile := range map[string]func(t *testing.T, o *dockerd.Outage, p *fakeDockerd){
		"before the start": func(*testing.T, *dockerd.Outage, *fakeDockerd) {},
		"after the start": func(t *testing.T, o *dockerd.Outage, p *fakeDockerd) {
			if err := o.Start(t.Context()); err != nil || p.server == nil {
				t.Errorf("start: %v", err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			o, p := cutOff(t)
			meanwhile(t, o, p)
			ran := p.server != nil
			if again, err := o.KeepHeld(t.Context()); again || err != nil || (p.server != nil) != ran {
				t.Errorf("stopped again: %v, %v", again, err)
			}
			if h, err := dockerd.ReadRelease(o.StateDir); err != nil || h == nil || h.Token != "first" {
				t.Errorf("released %+v, %v", h, err)
			}
			if h, err := o.FinishRelease(t.Context()); err != nil || h == nil || h.Token != "first" || p.server == nil {
				t.Errorf("finished %+v, %v", h, err)
			}
			if h, err := dockerd.ReadRelease(o.StateDir); h != nil || err != nil {
				t.Errorf("left %+v, %v", h, err)
			}
		})
	}
}

// The next recovery can place a hold after an interrupted release.
func TestHoldAfterAnInterruptedRelease(t *testing.T) {
	o, p := cutOff(t)
	require.NoError(t, o.Hold(t.Context(), recovery.Hold{Token: "next", From: "m4"}))
	wantHeld(t, o, "next")
	if h, err := o.FinishRelease(t.Context()); h != nil || err != nil || p.server != nil {
		t.Errorf("finished %+v, %v", h, err)
	}
	if h, err := o.Release(t.Context(), "m3"); h != nil || err != nil || p.server != nil {
		t.Errorf("released %+v, %v", h, err)
	}
}

// Hold does not touch a dockerd that follows a leader, or that another recovery keeps stopped.
func TestHoldRefuses(t *testing.T) {
	o, p := holdCase(t)
	p.leads = true
	if err := o.Hold(t.Context(), recovery.Hold{Token: "a", From: "m3"}); !errors.Is(err, recovery.ErrQuorumAlive) {
		t.Errorf("with a leader: %v", err)
	}
	wantHeld(t, o, "")
	p.leads = false
	require.NoError(t, o.Hold(t.Context(), recovery.Hold{Token: "a", From: "m3"}))
	if err := o.Hold(t.Context(), recovery.Hold{Token: "b", From: "m4"}); !errors.Is(err, recovery.ErrHeld) {
		t.Errorf("for another: %v", err)
	}
	wantHeld(t, o, "a")
}

// An unreadable record does not permit starting dockerd.
func TestHoldOfADamagedRecord(t *testing.T) {
	o, p := holdCase(t)
	require.NoError(t, p.Stop(t.Context()))
	require.WriteFile(t, filepath.Join(o.StateDir, "held.json"), "{")
	if err := o.Start(t.Context()); err == nil || p.server != nil {
		t.Errorf("start: %v", err)
	}
}

// Without a unix socket, Hold does not stop dockerd, and KeepHeld does not stop it repeatedly for an
// existing hold.
func TestHoldElsewhere(t *testing.T) {
	o, _ := holdCase(t)
	require.NoError(t, o.Hold(t.Context(), recovery.Hold{Token: "t1", From: "n3"}))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	nobody := "tcp://" + l.Addr().String()
	require.NoError(t, l.Close())
	o.Client = connect(t, nobody)
	if ran, err := o.KeepHeld(t.Context()); ran || err != nil {
		t.Errorf("dockerd is reported as running: %v, %v", ran, err)
	}
	other, q := holdCase(t)
	other.Client = connect(t, nobody)
	if err := other.Hold(t.Context(), recovery.Hold{Token: "t1", From: "n3"}); err == nil || q.server == nil {
		t.Errorf("it is held: %v", err)
	}
	if h, err := dockerd.ReadHold(other.StateDir); h != nil || err != nil {
		t.Errorf("%+v, %v", h, err)
	}
}

func connect(t *testing.T, host string) *engine.Client {
	t.Helper()
	c, err := engine.Connect(host, engine.Options{})
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}
