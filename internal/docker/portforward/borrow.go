package portforward

import (
	"errors"
	"fmt"
	"net"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

var errNotIP = errors.New("not an IP address")

// lifetime is how long the kernel keeps a borrowed address, and preferred how
// long it may choose it for new connections, in seconds. A preferred time of 0
// would mean forever.
const (
	lifetime  = 120
	preferred = 1
)

// borrow adds the host of addr, HOST:PORT, to the loopback interface. An
// existing address is not changed, and release does not remove it.
func borrow(addr string) (release func() error, err error) {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, fmt.Errorf("borrow address: %w", err)
	}
	ip := net.ParseIP(host)
	if ip == nil {
		return nil, fmt.Errorf("borrow address: %q is %w", host, errNotIP)
	}
	lo, err := netlink.LinkByName("lo")
	if err != nil {
		return nil, fmt.Errorf("borrow address %s: %w", host, err)
	}
	own := hostAddr(ip)
	err = netlink.AddrAdd(lo, own)
	if errors.Is(err, unix.EEXIST) {
		return func() error { return nil }, nil
	}
	if err != nil {
		return nil, fmt.Errorf("borrow address %s: %w", host, err)
	}
	return func() error {
		if err := netlink.AddrDel(lo, own); err != nil && !errors.Is(err, unix.EADDRNOTAVAIL) {
			return fmt.Errorf("release address %s: %w", host, err)
		}
		return nil
	}, nil
}

func hostAddr(ip net.IP) *netlink.Addr {
	if four := ip.To4(); four != nil {
		return &netlink.Addr{IPNet: &net.IPNet{IP: four, Mask: net.CIDRMask(32, 32)}, ValidLft: lifetime, PreferedLft: preferred}
	}
	return &netlink.Addr{IPNet: &net.IPNet{IP: ip, Mask: net.CIDRMask(128, 128)}, ValidLft: lifetime, PreferedLft: preferred, Flags: unix.IFA_F_NODAD}
}
