package portforward

import (
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func loopback(t *testing.T) netlink.Link {
	t.Helper()
	lo, err := netlink.LinkByName("lo")
	require.NoError(t, err)
	return lo
}

// held returns the address of addr, HOST:PORT, on the loopback interface, or
// nil.
func held(t *testing.T, addr string) *netlink.Addr {
	t.Helper()
	host, _, err := net.SplitHostPort(addr)
	require.NoError(t, err)
	all, err := netlink.AddrList(loopback(t), netlink.FAMILY_ALL)
	require.NoError(t, err)
	for _, a := range all {
		if a.IP.Equal(net.ParseIP(host)) {
			return &a
		}
	}
	return nil
}

func wantAbsent(t *testing.T, addr string) {
	t.Helper()
	if a := held(t, addr); a != nil {
		t.Errorf("%s is left", a)
	}
}

// wantBorrowed checks that the kernel will remove the address by itself.
func wantBorrowed(t *testing.T, addr string) {
	t.Helper()
	a := held(t, addr)
	if a == nil || a.ValidLft <= 0 || a.ValidLft > lifetime || a.PreferedLft > preferred {
		t.Errorf("%s is %v", addr, a)
	}
}

func TestBorrow(t *testing.T) {
	for _, addr := range []string{oldV4, oldV6} {
		release, err := borrow(addr)
		require.NoError(t, err)
		wantBorrowed(t, addr)
		for range 2 {
			if err := release(); err != nil {
				t.Error(err)
			}
			wantAbsent(t, addr)
		}
	}
}

// An existing address stays.
func TestBorrowKeepsAnExistingAddress(t *testing.T) {
	for _, addr := range []string{oldV4, oldV6} {
		host, _, err := net.SplitHostPort(addr)
		require.NoError(t, err)
		own := &netlink.Addr{IPNet: hostAddr(net.ParseIP(host)).IPNet}
		require.NoError(t, netlink.AddrAdd(loopback(t), own))
		release, err := borrow(addr)
		require.NoError(t, err)
		if err := release(); err != nil {
			t.Error(err)
		}
		if a := held(t, addr); a == nil || a.ValidLft != 0 && uint32(a.ValidLft) != 1<<32-1 {
			t.Errorf("the host's own %s is %v", addr, a)
		}
		require.NoError(t, netlink.AddrDel(loopback(t), own))
	}
}

// If an address cannot be removed, Run returns an error. In this test no file
// can be opened any more, so netlink fails.
func TestRunReportsAnUnreleasedAddress(t *testing.T) {
	s := newServer(t)
	var before unix.Rlimit
	require.NoError(t, unix.Getrlimit(unix.RLIMIT_NOFILE, &before))
	err := Run(t.Context(), []string{oldV4}, []string{s.addr()}, func() (bool, error) {
		return true, unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Max: before.Max})
	})
	require.NoError(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &before))
	if !errors.Is(err, unix.EMFILE) || !strings.Contains(err.Error(), "release address 203.0.113.7") {
		t.Errorf("got %v", err)
	}
	wantBorrowed(t, oldV4)
	if err := netlink.AddrDel(loopback(t), hostAddr(net.ParseIP("203.0.113.7"))); err != nil {
		t.Error(err)
	}
}
