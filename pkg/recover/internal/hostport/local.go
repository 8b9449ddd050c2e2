package hostport

import (
	"net"
	"net/netip"
	"slices"
)

// IsOwn reports whether ip is one of the host's addresses. If those are not known, it returns true.
func IsOwn(ip string, own []netip.Addr) bool {
	return len(own) == 0 || slices.ContainsFunc(own, func(a netip.Addr) bool { return a.Unmap().String() == ip })
}

// Local returns dockerd's LocalAddr, which dockerd treats as the address of an interface, for example
// to encrypt overlay networks. Behind NAT no interface has the advertised address. Local then prefers
// the address that dockerd listens on, the old local address, and the source address of the route to
// the advertised one.
func Local(old, listen, advertised string, own []netip.Addr) string {
	public, _ := Split(advertised)
	listenHost, _ := Split(listen)
	for _, ip := range []string{public, listenHost, old} {
		if IsOwn(ip, own) {
			return ip
		}
	}
	if conn, err := net.Dial("udp", advertised); err == nil { //nolint:noctx // it sends nothing, and does not block
		source, _ := Split(conn.LocalAddr().String())
		_ = conn.Close()
		if IsOwn(source, own) {
			return source
		}
	}
	target, _ := netip.ParseAddr(public)
	if i := slices.IndexFunc(own, func(a netip.Addr) bool { return a.IsGlobalUnicast() && a.Unmap().Is4() == target.Is4() }); i >= 0 {
		return own[i].Unmap().String()
	}
	return public
}
