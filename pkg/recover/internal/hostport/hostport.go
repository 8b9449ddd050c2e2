// Package hostport reads the addresses that managers advertise.
package hostport

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// The defaults for dockerd's listen address.
const (
	AllIPv4     = "0.0.0.0"
	AllIPv6     = "::"
	DefaultPort = "2377"
)

// Split splits HOST:PORT. An address without a port is returned as the host.
func Split(addr string) (host, port string) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return addr, ""
	}
	return host, port
}

// Parse reads an address to advertise, IP or IP:PORT, with or without the brackets of IPv6. Without a
// port it uses the old address's port. dockerd accepts no host names here.
func Parse(text, old string) (string, error) {
	host, port := Split(text)
	if inner, ok := strings.CutPrefix(host, "["); ok && strings.HasSuffix(inner, "]") {
		host = strings.TrimSuffix(inner, "]")
	}
	if port == "" {
		_, port = Split(old)
	}
	if port == "" {
		port = DefaultPort
	}
	ip, err := netip.ParseAddr(host)
	if err != nil || ip.IsUnspecified() {
		return "", fmt.Errorf("advertise address %q: expected the IP address of an interface, or IP:PORT", text)
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return "", fmt.Errorf("advertise address %q: malformed port", text)
	}
	return net.JoinHostPort(ip.String(), port), nil
}
