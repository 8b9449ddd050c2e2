package engine_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// serveEngine starts a fake dockerd that passes every request except a ping to handle. It simulates
// behavior that a real dockerd does not show on demand.
func serveEngine(t *testing.T, apiVersion string, handle http.HandlerFunc) *engine.Client {
	t.Helper()
	socket := filepath.Join(require.TempDir(t), "sock")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/_ping", func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Api-Version", apiVersion) })
	mux.HandleFunc("/", handle)
	srv := &http.Server{Handler: mux}
	go func() { _ = srv.Serve(l) }()
	t.Cleanup(func() { _ = srv.Close() })
	return connect(t, "unix://"+socket, engine.Options{})
}

func connect(t *testing.T, host string, opts engine.Options) *engine.Client {
	t.Helper()
	c, err := engine.Connect(host, opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func answer(code int, message string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(code)
		_, _ = w.Write([]byte(`{"message":"` + message + `"}`))
	}
}

func TestEngineMessages(t *testing.T) {
	const locked = "Swarm is encrypted and needs to be unlocked before it can be used."
	for _, c := range []struct {
		code    int
		message string
		want    error
	}{
		{503, locked, engine.ErrLocked},
		{503, "This node is not a swarm manager. Use x to connect.", engine.ErrNotManager},
		{503, "This node is not part of a swarm", engine.ErrNotManager},
		{500, "rpc error: code = DeadlineExceeded desc = received context error while waiting for new LB policy update: context deadline exceeded", engine.ErrNoLeader},
		{500, "rpc error: code = Unknown desc = The swarm does not have a leader. It's possible", engine.ErrNoLeader},
		{500, "rpc error: code = DeadlineExceeded desc = context deadline exceeded", engine.ErrNoLeader},
		{500, "rpc error: code = Unknown desc = context deadline exceeded", engine.ErrNoLeader},
		{503, "context deadline exceeded", engine.ErrNoLeader},
		{500, "failed to listen on remote API address: listen tcp 0.0.0.0:2377: bind: address already in use", recovery.ErrPortHeld},
	} {
		_, err := serveEngine(t, "1.41", answer(c.code, c.message)).Nodes(t.Context())
		if !errors.Is(err, c.want) {
			t.Errorf("%q: %v, want %v", c.message, err, c.want)
		}
		if want := "list nodes: " + c.message; err.Error() != want {
			t.Errorf("got %q, want %q", err, want)
		}
	}
}

// In the error state, the status of dockerd contains the error that a call would have returned.
func TestStatusReportsAPortInUse(t *testing.T) {
	for message, want := range map[string]bool{
		"failed to listen on remote API address: listen tcp 0.0.0.0:2377: bind: address already in use": true,
		"can't initialize raft node: irreparable WAL error: wal: crc mismatch":                          false,
		"": false,
	} {
		info := func(w http.ResponseWriter, _ *http.Request) {
			_, _ = w.Write([]byte(`{"Swarm":{"LocalNodeState":"error","Error":"` + message + `"}}`))
		}
		st, err := engine.Daemon{Client: serveEngine(t, "1.41", info)}.Status(t.Context())
		if err != nil || st.PortHeld != want || st.Error != message || st.State != recovery.StateError {
			t.Errorf("%q: %+v, %v", message, st, err)
		}
	}
}

func TestUnlockAnswers(t *testing.T) {
	const key = "SWMKEY-1-hunter2"
	hang := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	for _, c := range []struct {
		name    string
		handle  http.HandlerFunc
		timeout time.Duration
		want    error
	}{
		{"done", func(http.ResponseWriter, *http.Request) {}, tier.Timeout, nil},
		{"unlocked already", answer(409, "swarm is not locked"), tier.Timeout, nil},
		{"wrong key", answer(401, "swarm could not be unlocked: invalid key provided"), tier.Timeout, engine.ErrUnlockRefused},
		{"no key at all", answer(400, "invalid key string"), tier.Timeout, engine.ErrUnlockRefused},
		{"hangs", hang, 300 * time.Millisecond, engine.ErrUnlockHangs},
		{"no manager", answer(503, "This node is not a swarm manager."), tier.Timeout, engine.ErrNotManager},
	} {
		t.Run(c.name, func(t *testing.T) {
			manager := serveEngine(t, "1.41", c.handle)
			if err := manager.WaitAPI(t.Context()); err != nil { // the timeout is for the unlock alone
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
			defer cancel()
			err := manager.Unlock(ctx, key)
			if !errors.Is(err, c.want) {
				t.Errorf("got %v, want %v", err, c.want)
			}
			if err != nil && strings.Contains(err.Error(), "hunter2") {
				t.Errorf("the key is in the error: %v", err)
			}
		})
	}
}

func TestUnlockInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	c := serveEngine(t, "1.41", func(_ http.ResponseWriter, r *http.Request) {
		cancel()
		<-r.Context().Done()
	})
	if err := c.Unlock(ctx, "key"); !errors.Is(err, context.Canceled) || errors.Is(err, engine.ErrUnlockHangs) {
		t.Errorf("got %v", err)
	}
}

func TestOldEngineIsRefused(t *testing.T) {
	var asked atomic.Int32
	c := serveEngine(t, "1.39", func(http.ResponseWriter, *http.Request) { asked.Add(1) })
	err := c.LeaveForce(t.Context())
	if !errors.Is(err, engine.ErrTooOld) || !strings.Contains(err.Error(), "1.39") {
		t.Errorf("leave: %v", err)
	}
	if asked.Load() != 0 {
		t.Error("a dockerd that is too old was asked to leave")
	}
	if err := c.WaitAPI(t.Context()); !errors.Is(err, engine.ErrTooOld) {
		t.Errorf("wait: %v", err)
	}
	if err := c.Unlock(t.Context(), "key"); !errors.Is(err, engine.ErrTooOld) {
		t.Errorf("unlock: %v", err)
	}
}

func TestAPIVersionIsNegotiated(t *testing.T) {
	var path atomic.Value
	c := serveEngine(t, "1.41", func(w http.ResponseWriter, r *http.Request) {
		path.Store(r.URL.Path)
		answer(500, "no")(w, r)
	})
	_, err := c.Nodes(t.Context())
	if err == nil || path.Load() != "/v1.41/nodes" {
		t.Errorf("asked for %v: %v", path.Load(), err)
	}
}

func TestForceNewClusterNeedsAnAddress(t *testing.T) {
	c := serveEngine(t, "1.41", func(http.ResponseWriter, *http.Request) { t.Error("dockerd received a request") })
	if _, err := c.ForceNewCluster(t.Context(), engine.ForceNewClusterOptions{}); err == nil {
		t.Error("no error without an advertise address")
	}
}

func TestRemoveNodeThatIsGone(t *testing.T) {
	if err := serveEngine(t, "1.41", answer(404, "node x not found")).RemoveNode(t.Context(), "x", true); err != nil {
		t.Error(err)
	}
}

// A node that the swarm changes between the read and the update is read again.
func TestRoleOfAChangingNode(t *testing.T) {
	var versions []string
	c := serveEngine(t, "1.41", func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			fmt.Fprintf(w, `{"ID":"n1","Version":{"Index":%d},"Spec":{"Role":"worker","Labels":{"a":"b"}}}`, len(versions))
			return
		}
		body, _ := io.ReadAll(r.Body)
		if !strings.Contains(string(body), `"Role":"manager"`) || !strings.Contains(string(body), `"a":"b"`) {
			t.Errorf("asked for %s", body)
		}
		versions = append(versions, r.URL.Query().Get("version"))
		if len(versions) < 3 {
			answer(500, "rpc error: code = Unknown desc = update out of sequence")(w, r)
		}
	})
	if err := c.SetRole(t.Context(), "n1", "manager"); err != nil || strings.Join(versions, " ") != "0 1 2" {
		t.Errorf("updates of the versions %v: %v", versions, err)
	}
}

func TestNobodyListens(t *testing.T) {
	c := connect(t, "unix:///nonexistent/docker.sock", engine.Options{})
	if _, err := c.Status(t.Context()); !errors.Is(err, engine.ErrUnavailable) {
		t.Errorf("status: %v", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
	defer cancel()
	err := c.WaitAPI(ctx)
	if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "no such file") {
		t.Errorf("wait: %v", err)
	}
}

func TestConnectRefuses(t *testing.T) {
	for _, c := range []struct {
		host string
		opts engine.Options
	}{
		{"fd://", engine.Options{}},
		{"docker.sock", engine.Options{}},
		{"/run/docker.sock", engine.Options{}},
		{"tcp://u:hunter2@h:x", engine.Options{}},
		{"ssh://", engine.Options{}},
		{"ssh://u:hunter2@h", engine.Options{}},
		{"ssh://u:hunter2@h:x", engine.Options{}},
		{"tcp://h:1", engine.Options{TLS: engine.TLS{CACert: "/nonexistent"}}},
	} {
		if _, err := engine.Connect(c.host, c.opts); err == nil {
			t.Errorf("%q: no error", c.host)
		} else if strings.Contains(err.Error(), "hunter2") {
			t.Errorf("the password is in the error: %v", err)
		}
	}
}

// docker.socket accepts connections and never answers if dockerd does not come up. No dockerd has
// received the key then, so the error is not ErrUnlockHangs.
func TestUnresponsiveSocket(t *testing.T) {
	socket := filepath.Join(require.TempDir(t), "sock")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	c := connect(t, "unix://"+socket, engine.Options{})
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	err = c.Unlock(ctx, "key")
	if !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, engine.ErrUnlockHangs) {
		t.Errorf("unlock: %v", err)
	}
	if err == nil || err.Error() != "unlock manager: no answer from dockerd: context deadline exceeded" {
		t.Errorf("unlock: %v", err)
	}
}

// The first call negotiates the API version. If dockerd hangs, a concurrent call must keep its own timeout.
func TestNegotiationDelaysNoOtherCall(t *testing.T) {
	socket := filepath.Join(require.TempDir(t), "sock")
	l, err := net.Listen("unix", socket)
	require.NoError(t, err)
	defer l.Close()
	c := connect(t, "unix://"+socket, engine.Options{})
	long, stop := context.WithTimeout(t.Context(), 10*time.Second)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	wg.Go(func() { _, _ = c.Quorum(long) }) // ends with stop
	conn, err := l.Accept()
	require.NoError(t, err)
	defer conn.Close()

	short, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if _, err := c.Status(short); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("status: %v", err)
	}
	if long.Err() != nil {
		t.Error("the short call has waited for the long one")
	}
}
