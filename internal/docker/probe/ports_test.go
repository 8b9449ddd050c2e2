package probe_test

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/docker/probe"
)

func TestPorts(t *testing.T) {
	open := listen(t)
	_, port, err := net.SplitHostPort(open.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	// All of 127/8 belongs to this host, and the listener is bound to one of those addresses.
	got := probe.Ports(ctx, []string{"127.0.0.1:2377", "127.0.0.2:2377", "127.0.0.1", "no such host:1"}, port)
	if want := []bool{false, true, false, false}; !slices.Equal(got, want) {
		t.Errorf("closed %v, want %v", got, want)
	}
}

func TestRefused(t *testing.T) {
	open, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer open.Close()
	_, port, err := net.SplitHostPort(open.LocalAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	got := probe.Refused(t.Context(), []string{"127.0.0.1:2377", "127.0.0.2:2377", "127.0.0.1", "no such host:1"}, port)
	if want := []bool{false, true, false, false}; !slices.Equal(got, want) {
		t.Errorf("refused %v, want %v", got, want)
	}
}

func TestPortsThatHang(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if got := probe.Ports(ctx, []string{"127.0.0.1"}, "1"); got[0] {
		t.Error("what was not asked counts as closed")
	}
	short, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if got := probe.Ports(short, []string{"127.0.0.1"}, unresponsivePort(t)); !got[0] {
		t.Error("a port that does not answer counts as open")
	}
}

// unresponsivePort returns a port that accepts no connections and whose backlog is full. The kernel
// drops incoming packets, as a firewall does.
func unresponsivePort(t *testing.T) string {
	t.Helper()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Close(fd) })
	if err := errors.Join(unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}), unix.Listen(fd, 0)); err != nil {
		t.Fatal(err)
	}
	sa, err := unix.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	port := strconv.Itoa(sa.(*unix.SockaddrInet4).Port)
	for range 20 {
		conn, err := net.DialTimeout("tcp", "127.0.0.1:"+port, 100*time.Millisecond)
		if err != nil {
			return port
		}
		t.Cleanup(func() { _ = conn.Close() })
	}
	t.Fatal("the backlog never fills")
	return ""
}
