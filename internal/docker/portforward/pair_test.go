package portforward

import (
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// server is a listener whose connections are accepted one by one.
type server struct{ *net.TCPListener }

func newServer(t *testing.T) *server { return listenAt(t, "127.0.0.1:0") }

func listenAt(t *testing.T, addr string) *server {
	t.Helper()
	l, err := net.Listen("tcp", addr)
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	return &server{l.(*net.TCPListener)}
}

func (s *server) addr() string { return s.Addr().String() }

// unresponsiveServer accepts no connection: its queue is full, so the kernel does not
// answer.
func unresponsiveServer(t *testing.T) string {
	t.Helper()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	require.NoError(t, err)
	l := os.NewFile(uintptr(fd), "unresponsive server")
	t.Cleanup(func() { _ = l.Close() })
	if err := errors.Join(unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}), unix.Listen(fd, 0)); err != nil {
		t.Fatal(err)
	}
	name, err := unix.Getsockname(fd)
	require.NoError(t, err)
	addr := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: name.(*unix.SockaddrInet4).Port}
	dialSoon(t, addr.String())
	if conn, err := net.DialTimeout("tcp", addr.String(), 200*time.Millisecond); err == nil {
		_ = conn.Close()
		t.Fatal("the queue is not full")
	}
	return addr.String()
}

// dialSoon retries until there is a listener.
func dialSoon(t *testing.T, addr string) *net.TCPConn {
	t.Helper()
	for begun := time.Now(); ; time.Sleep(time.Millisecond) {
		conn, err := net.DialTimeout("tcp", addr, tier.Timeout)
		if err == nil {
			t.Cleanup(func() { _ = conn.Close() })
			require.NoError(t, conn.SetDeadline(time.Now().Add(tier.Timeout)))
			return conn.(*net.TCPConn)
		}
		if time.Since(begun) > tier.Timeout {
			t.Fatal(err)
		}
	}
}

// pair has the two ends of a relayed connection.
type pair struct {
	t              *testing.T
	client, server *net.TCPConn
}

func (r *running) connect(addr string, s *server) *pair {
	r.t.Helper()
	client := dialSoon(r.t, addr)
	deadline := time.Now().Add(tier.Timeout)
	if err := s.SetDeadline(deadline); err != nil {
		r.t.Fatal(err)
	}
	conn, err := s.AcceptTCP()
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { _ = conn.Close() })
	if err := conn.SetDeadline(deadline); err != nil {
		r.t.Fatal(err)
	}
	return &pair{r.t, client, conn}
}

// wantTalk sends data in both directions.
func (p *pair) wantTalk() {
	p.t.Helper()
	for _, way := range [][2]net.Conn{{p.client, p.server}, {p.server, p.client}} {
		if _, err := way[0].Write([]byte("hello")); err != nil {
			p.t.Fatal(err)
		}
		got := make([]byte, 5)
		if _, err := io.ReadFull(way[1], got); err != nil || string(got) != "hello" {
			p.t.Fatalf("got %q, %v", got, err)
		}
	}
}

// wantEnd checks that this side was disconnected, and not by its deadline.
func (p *pair) wantEnd(conn net.Conn) {
	p.t.Helper()
	n, err := conn.Read(make([]byte, 1))
	if n > 0 || err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		p.t.Errorf("read %d bytes, %v", n, err)
	}
}

// reset ends a connection like the kernel does for a killed process with unread
// data.
func reset(conn *net.TCPConn) error { return errors.Join(conn.SetLinger(0), conn.Close()) }

func wantNoGoroutine(t *testing.T) {
	t.Helper()
	buf := make([]byte, 1<<20)
	all := string(buf[:runtime.Stack(buf, true)])
	for _, name := range []string{"portforward.Run(", "portforward.serve(", "portforward.forward", "portforward.dial("} {
		if strings.Contains(all, name) {
			t.Errorf("%s is left\n%s", name, all)
			return
		}
	}
}
