package agent

import (
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// TestSystemd uses a real datagram socket, as systemd does.
func TestSystemd(t *testing.T) {
	dir, err := os.MkdirTemp("", "sd-")
	require.NoError(t, err)
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, "notify")
	l, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	require.NoError(t, err)
	defer l.Close()
	t.Setenv("NOTIFY_SOCKET", path)
	t.Setenv("WATCHDOG_USEC", "90000000")
	t.Setenv("WATCHDOG_PID", strconv.Itoa(os.Getpid()))
	receive := func() string {
		t.Helper()
		require.NoError(t, l.SetReadDeadline(time.Now().Add(time.Minute)))
		buf := make([]byte, 1000)
		n, err := l.Read(buf)
		require.NoError(t, err)
		return string(buf[:n])
	}
	s := newSystemd(slog.Default())
	if s.interval != 30*time.Second {
		t.Errorf("every %v", s.interval)
	}
	s.alive("all is\nMAINPID=1")
	if got := receive(); got != "STATUS=all is MAINPID=1\nWATCHDOG=1\nREADY=1" {
		t.Errorf("first %q", got)
	}
	s.alive("all is well")
	if got := receive(); got != "STATUS=all is well\nWATCHDOG=1" {
		t.Errorf("second %q", got)
	}
	s.reloading()
	if got := receive(); !strings.HasPrefix(got, "RELOADING=1\nMONOTONIC_USEC=") {
		t.Errorf("reload %q", got)
	}
	s.alive("")
	if got := receive(); !strings.HasSuffix(got, "READY=1") {
		t.Errorf("after reload %q", got)
	}
	s.stopping()
	if got := receive(); got != "STOPPING=1" {
		t.Errorf("stop %q", got)
	}
}
