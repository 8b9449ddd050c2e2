package rpc

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func TestSocket(t *testing.T) {
	s := newSwarm(t)
	socket := filepath.Join(t.TempDir(), "agent.sock")
	s.serve(ServerOptions{Socket: socket, Backend: backend{report: func(context.Context) (health.Report, error) {
		return health.Report{Version: "v7", Quorum: health.Quorum{MayFail: 1}}, nil
	}}}, defaultLimits())
	c := OpenSocket(socket)
	defer c.Close()
	if r, err := c.Report(t.Context()); err != nil || r.Version != "v7" || r.Quorum.MayFail != 1 {
		t.Errorf("got %+v, %v", r, err)
	}
	if l, err := c.Local(t.Context()); err != nil || l.Hostname != "here" {
		t.Errorf("got %+v, %v", l, err)
	}
	if b, err := c.Backup(t.Context(), BackupRequest{Mode: "hot"}, nil); err != nil || b.Snapshot != "hot-snapshot" {
		t.Errorf("got %+v, %v", b, err)
	}
}

// Only the owner can ever connect, whatever the umask is.
func TestSocketModes(t *testing.T) {
	before := syscall.Umask(0)
	defer syscall.Umask(before)
	dir := filepath.Join(t.TempDir(), "run", "swarmdr")
	path := filepath.Join(dir, "agent.sock")
	l, err := listenSocket(path)
	require.NoError(t, err)
	defer l.Close()
	for name, want := range map[string]fs.FileMode{
		path: fs.ModeSocket | 0o600, path + ".lock": 0o600, dir: fs.ModeDir | 0o700, filepath.Dir(dir): fs.ModeDir | 0o700,
	} {
		info, err := os.Lstat(name)
		require.NoError(t, err)
		if info.Mode() != want {
			t.Errorf("%s has mode %v, want %v", name, info.Mode(), want)
		}
	}
}

func TestExistingSocket(t *testing.T) {
	path := filepath.Join(t.TempDir(), "agent.sock")
	first, err := listenSocket(path)
	require.NoError(t, err)
	if _, err := listenSocket(path); !errors.Is(err, ErrInUse) || !strings.Contains(err.Error(), path) {
		t.Errorf("while it is used: %v", err)
	}
	conn, err := net.Dial("unix", path)
	require.NoError(t, err)
	_ = conn.Close()
	first.(*net.UnixListener).SetUnlinkOnClose(false) // like a killed process
	require.NoError(t, first.Close())
	again, err := listenSocket(path)
	require.NoError(t, err)
	require.NoError(t, again.Close())
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("it is left: %v", err)
	}
}

func TestSocketAtAnUnsafePath(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "file"), []byte("x"), 0o600))
	require.NoError(t, os.Symlink(filepath.Join(dir, "file"), filepath.Join(dir, "link")))
	open := filepath.Join(dir, "open")
	require.NoError(t, os.Mkdir(open, 0o700))
	require.NoError(t, os.Chmod(open, 0o777))
	for path, want := range map[string]error{
		filepath.Join(dir, "file"):    errNotSocket,
		filepath.Join(dir, "link"):    errNotSocket,
		filepath.Join(open, "a.sock"): errWritableByOthers,
	} {
		if _, err := listenSocket(path); !errors.Is(err, want) {
			t.Errorf("%s: %v", path, err)
		}
	}
	if data, err := os.ReadFile(filepath.Join(dir, "file")); err != nil || string(data) != "x" {
		t.Errorf("the file holds %q, %v", data, err)
	}
}

func TestNoAgentOnTheSocket(t *testing.T) {
	dir := t.TempDir()
	l, err := net.Listen("unix", dir+"/dead.sock")
	require.NoError(t, err)
	l.(*net.UnixListener).SetUnlinkOnClose(false)
	require.NoError(t, l.Close())
	for path, want := range map[string]error{"/none.sock": fs.ErrNotExist, "/dead.sock": syscall.ECONNREFUSED} {
		c := OpenSocket(dir + path)
		_, err := c.Report(t.Context())
		if !errors.Is(err, ErrNoAgent) || !errors.Is(err, want) {
			t.Errorf("%s: %v", path, err)
		}
		c.Close()
	}
}

func TestPlainIsForLoopback(t *testing.T) {
	for _, addr := range []string{":2379", "0.0.0.0:2379", "[::]:2379", "10.0.0.1:2379", "192.0.2.1:2379"} {
		if _, err := Listen(ServerOptions{Plain: addr}); err == nil || addr[0] != ':' && !errors.Is(err, ErrNotLoopback) {
			t.Errorf("%s: %v", addr, err)
		}
	}
	s := newSwarm(t)
	a := s.serve(ServerOptions{Plain: "127.0.0.1:0", Local: map[string]http.Handler{"GET /metrics": text("metrics")}}, defaultLimits())
	_, port, err := net.SplitHostPort(a.Addr)
	require.NoError(t, err)
	for host, want := range map[string]int{
		"127.0.0.1:" + port: 200, "localhost:" + port: 200, "[::1]:" + port: 200, "localhost": 200,
		"swarm.example.org:" + port: 403, "localhost.example.org": 403, "10.0.0.1": 403,
	} {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+a.Addr+"/metrics", nil)
		require.NoError(t, err)
		req.Host = host
		resp, err := http.DefaultClient.Do(req)
		require.NoError(t, err)
		body, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		if err != nil || resp.StatusCode != want || (string(body) == "metrics") != (want == 200) {
			t.Errorf("as %s: %d %q, %v", host, resp.StatusCode, body, err)
		}
	}
}

// Another user's socket and a socket without a listener cause different errors.
func TestSocketOfAnotherUser(t *testing.T) {
	err := callError(t.Context(), &net.OpError{Op: "dial", Net: "unix", Err: os.NewSyscallError("connect", syscall.EACCES)})
	if !errors.Is(err, fs.ErrPermission) || errors.Is(err, ErrNoAgent) {
		t.Errorf("got %v", err)
	}
}
