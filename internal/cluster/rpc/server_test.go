package rpc

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// A caller that starts a handshake and does not continue is disconnected.
func TestSlowHandshakeEnds(t *testing.T) {
	t.Parallel()
	s := newSwarm(t)
	a := s.agentOf(s.identity(m1), backend{}, short())
	conn, err := net.Dial("tcp", a.Addr)
	require.NoError(t, err)
	defer conn.Close()
	_, err = conn.Write([]byte{22, 3, 1, 1, 0})
	require.NoError(t, err)
	require.NoError(t, conn.SetReadDeadline(time.Now().Add(minute)))
	if n, err := conn.Read(make([]byte, 1)); n > 0 || err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("read %d bytes, %v", n, err)
	}
}

// Callers that exhaust the handshake limit of one address do not block others. Callers that exhaust
// the total limit block others only until the handshake timeout.
func TestHandshakesAreCounted(t *testing.T) {
	s := newSwarm(t)
	lim := defaultLimits()
	lim.handshakesPerHost, lim.handshakes = 3, 4
	a := s.agentOf(s.identity(m1), backend{}, lim)
	var held []net.Conn
	for range lim.handshakesPerHost {
		held = append(held, dialFrom(t, "127.0.0.9", a.Addr))
	}
	require.Until(t, "the next connection is rejected", func() bool { return isRejected(dialFrom(t, "127.0.0.9", a.Addr)) })
	good := showing(s.ca.issue(node{}))
	if answer, _ := rawCall(t, a.Addr, good); !strings.HasPrefix(answer, "HTTP/1.1 200") {
		t.Errorf("another address is answered %q", answer)
	}
	held = append(held, dialFrom(t, "127.0.0.8", a.Addr))
	require.Until(t, "all connections are rejected", func() bool { return isRejected(dialFrom(t, "127.0.0.7", a.Addr)) })
	for _, conn := range held {
		_ = conn.Close()
	}
	require.Until(t, "connections are accepted again", func() bool {
		answer, _ := rawCall(t, a.Addr, good)
		return strings.HasPrefix(answer, "HTTP/1.1 200")
	})
}

func dialFrom(t *testing.T, host, addr string) net.Conn {
	t.Helper()
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(host)}}
	conn, err := d.Dial("tcp", addr)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func isRejected(conn net.Conn) bool {
	_ = conn.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
	_, err := conn.Read(make([]byte, 1))
	return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
}

// The number of connections is limited too, and closed ones do not count.
func TestConnectionsAreCounted(t *testing.T) {
	s := newSwarm(t)
	lim := defaultLimits()
	lim.connections, lim.header = 2, minute // held connections send nothing
	a := s.agentOf(s.identity(m1), backend{}, lim)
	var held []*tls.Conn
	for range lim.connections {
		c, err := tls.Dial("tcp", a.Addr, showing(s.ca.issue(node{})))
		require.NoError(t, err)
		held = append(held, c)
	}
	good := showing(s.ca.issue(node{}))
	require.Until(t, "the next connection is rejected", func() bool {
		answer, bytes := rawCall(t, a.Addr, good)
		return answer == "" && bytes == ""
	})
	for _, c := range held {
		require.NoError(t, c.Close())
	}
	require.Until(t, "connections are accepted again", func() bool {
		answer, _ := rawCall(t, a.Addr, good)
		return strings.HasPrefix(answer, "HTTP/1.1 200")
	})
}

// Requests that are too large are refused before they reach the backend.
func TestLargeRequests(t *testing.T) {
	s := newSwarm(t)
	socket := t.TempDir() + "/agent.sock"
	s.serve(ServerOptions{Socket: socket, Backend: backend{backup: func(context.Context, BackupRequest, func(Step)) (BackupResult, error) {
		t.Error("asked")
		return BackupResult{}, nil
	}}}, defaultLimits())
	large := `{"mode":"hot","lease_nonce":"` + strings.Repeat("a", maxBody) + `"}`
	for name, c := range map[string]struct {
		request string
		want    string
	}{
		"body":          {fmt.Sprintf("POST /v1/backup HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n%s", len(large), large), "400"},
		"chunked body":  {fmt.Sprintf("POST /v1/backup HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(large), large), "400"},
		"body of a run": {fmt.Sprintf("POST /v1/run?schedule=a HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n%s", len(large), large), "400"},
		"headers":       {"GET /v1/local HTTP/1.1\r\nHost: a\r\nX-A: " + strings.Repeat("a", 2*maxHeader) + "\r\n\r\n", "431"},
		"OPTIONS *":     {"OPTIONS * HTTP/1.1\r\nHost: a\r\n\r\n", "400"},
		"HTTP/2":        {"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "400"},
		"two objects":   {"POST /v1/backup HTTP/1.1\r\nHost: a\r\nContent-Length: 30\r\n\r\n{\"mode\":\"hot\"} {\"mode\":\"cold\"}", "400"},
		"unknown field": {"POST /v1/backup HTTP/1.1\r\nHost: a\r\nContent-Length: 27\r\n\r\n{\"mode\":\"hot\",\"force\":true}", "400"},
	} {
		if got := rawHTTP(t, socket, c.request); !strings.HasPrefix(got, "HTTP/1.1 "+c.want) {
			t.Errorf("%s: answered %.60q", name, got)
		}
	}
}

// rawHTTP returns the status line.
func rawHTTP(t *testing.T, socket, request string) string {
	t.Helper()
	conn, err := net.Dial("unix", socket)
	require.NoError(t, err)
	defer conn.Close()
	require.NoError(t, conn.SetDeadline(time.Now().Add(minute)))
	go func() { _, _ = io.WriteString(conn, request) }() // the server may disconnect
	line, _ := bufio.NewReader(conn).ReadString('\n')
	return line
}

// If one listener fails, no listener stays open.
func TestListenAllOrNothing(t *testing.T) {
	s := newSwarm(t)
	socket := t.TempDir() + "/agent.sock"
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer taken.Close()
	_, err = Listen(ServerOptions{Identity: s.identity(m1), Socket: socket, Listen: taken.Addr().String()})
	if !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("got %v", err)
	}
	if _, err := net.Dial("unix", socket); err == nil {
		t.Error("the socket is listened on")
	}
}

// Serve waits for running work: a backup that has stopped dockerd is completed, and its caller gets
// the result. Everything else is canceled.
func TestServeEnds(t *testing.T) {
	s := newSwarm(t)
	goOn := make(chan bool)
	server, err := Listen(ServerOptions{Identity: s.identity(m1), Listen: "127.0.0.1:0", Backend: backend{
		backup: func(ctx context.Context, _ BackupRequest, onStep func(Step)) (BackupResult, error) {
			onStep(Step{Text: "stop", Down: true})
			<-goOn
			return BackupResult{Snapshot: "s"}, ctx.Err()
		},
		local: func(ctx context.Context) (health.Local, error) {
			<-ctx.Done()
			return health.Local{}, ctx.Err()
		},
	}})
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(ctx) }()
	peer := Peer{NodeID: m1, Addr: server.Addrs()[0].String()}
	client := s.client(s.identity(m2))
	local, backup, stopped := make(chan error, 1), make(chan error, 1), make(chan bool)
	go func() {
		_, err := client.Local(t.Context(), peer)
		local <- err
	}()
	go func() {
		_, err := client.Backup(t.Context(), peer, BackupRequest{Mode: "cold"}, func(Step) { close(stopped) })
		backup <- err
	}()
	<-stopped
	cancel()
	if err := <-local; err == nil {
		t.Error("the short call is still running")
	}
	select {
	case err := <-ended:
		t.Errorf("it ended before the backup did: %v", err)
	case <-time.After(200 * time.Millisecond):
	}
	close(goOn)
	require.NoError(t, <-backup)
	require.NoError(t, <-ended)
	client.Close()
	require.Until(t, "no goroutine is left", func() bool { return !strings.Contains(stacks(), ".(*tlsListener)") })
}

func stacks() string {
	buf := make([]byte, 1<<20)
	return string(buf[:runtime.Stack(buf, true)])
}

// A backend that panics ends only its own call.
func TestBackendPanics(t *testing.T) {
	s := newSwarm(t)
	a := s.agent(backend{local: func(context.Context) (health.Local, error) { panic("canary") }})
	client := s.client(s.identity(m2))
	if _, err := client.Local(t.Context(), a.Peer); err == nil || strings.Contains(err.Error(), "canary") {
		t.Errorf("got %v", err)
	}
	if _, err := client.Backup(t.Context(), a.Peer, BackupRequest{Mode: "hot"}, nil); err != nil {
		t.Errorf("the next call: %v", err)
	}
}
