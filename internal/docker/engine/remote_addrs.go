package engine

import (
	"context"
	"net/netip"
	"regexp"
	"strings"
)

// addrLine matches a line of `ip -o addr`, and no greeting of a login shell.
var addrLine = regexp.MustCompile(`(?m)^\d+: \S+\s+inet6? ([0-9a-f.:]+)`)

// HostAddrs returns the addresses of dockerd's host, or none unless ssh reaches it. It needs no swarmdr there.
func (d Daemon) HostAddrs(ctx context.Context) (all []netip.Addr) {
	host := d.Client.Host()
	if !strings.HasPrefix(host, "ssh://") {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, remoteTimeout)
	defer cancel()
	out, _, err := remoteOutput(ctx, host, "ip", "-o", "addr")
	if err != nil {
		return nil
	}
	for _, match := range addrLine.FindAllSubmatch(out, -1) {
		if addr, err := netip.ParseAddr(string(match[1])); err == nil {
			all = append(all, addr)
		}
	}
	return all
}
