package hostport

import (
	"net"
	"net/netip"
	"strings"
)

// IsFixed reports whether a listen address names a single interface.
func IsFixed(listen string) bool {
	host, _ := Split(listen)
	return host != "" && host != AllIPv4 && host != AllIPv6
}

// Listen returns the listen address of a manager that listened at old, and whose advertised
// address changes from one to another; they may be the same. own are the addresses of its
// host, if they are known. A fixed address stays fixed unless the host may be unable to
// bind it.
func Listen(old, from, to string, own []netip.Addr) string {
	host, port := Split(old)
	fromHost, fromPort := Split(from)
	toHost, toPort := Split(to)
	if port == "" || toPort != fromPort {
		port = toPort
	}
	has := func(host string) bool { return len(own) > 0 && IsOwn(host, own) }
	fixed := IsFixed(old)
	switch {
	case fixed && (fromHost == toHost || host == toHost):
	case fixed && has(toHost):
		host = toHost
	case fixed && has(host): // behind a NAT
	case host == AllIPv6 || strings.Contains(toHost, ":"): // 0.0.0.0 accepts no IPv6
		host = AllIPv6
	default:
		host = AllIPv4
	}
	return net.JoinHostPort(host, port)
}
