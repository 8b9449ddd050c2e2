package drill

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// setAddresses adds the manager's addresses to the loopback interface, so that dockerd finds them.
// There is no other link and no route.
func setAddresses(addresses []string) error {
	lo, err := netlink.LinkByName("lo")
	if err != nil {
		return fmt.Errorf("find loopback: %w", err)
	}
	if err := netlink.LinkSetUp(lo); err != nil {
		return fmt.Errorf("set loopback up: %w", err)
	}
	for _, text := range addresses {
		if err := addAddress(lo, text); err != nil {
			return err
		}
	}
	return nil
}

func addAddress(lo netlink.Link, text string) error {
	addr, err := netip.ParseAddr(text)
	if err != nil {
		return fmt.Errorf("address of the manager: %w", err)
	}
	addr = addr.WithZone("")
	if addr.IsLoopback() {
		return nil
	}
	ip := net.IPNet{IP: addr.AsSlice(), Mask: net.CIDRMask(addr.BitLen(), addr.BitLen())}
	if err := netlink.AddrAdd(lo, &netlink.Addr{IPNet: &ip}); err != nil && !errors.Is(err, unix.EEXIST) {
		return fmt.Errorf("give loopback the address %s: %w", addr, err)
	}
	return nil
}

// inspect lists everything in the sandbox that could connect it to the outside, and counts the
// containers. The networks of the swarm have their own links, which do not lead to other hosts.
func inspect() (*Closed, error) {
	c := &Closed{Links: []string{}, Addresses: []string{}, Routes: []string{}}
	links, err := netlink.LinkList()
	if err != nil {
		return c, fmt.Errorf("list links: %w", err)
	}
	for _, l := range links {
		c.Links = append(c.Links, l.Attrs().Name)
		addrs, err := netlink.AddrList(l, netlink.FAMILY_ALL)
		if err != nil {
			return c, fmt.Errorf("list addresses: %w", err)
		}
		for _, a := range addrs {
			c.Addresses = append(c.Addresses, a.IPNet.String())
		}
	}
	if c.Routes, err = routesOut(); err != nil {
		return c, err
	}
	c.Containers, err = countContainers()
	return c, err
}

// routesOut returns the routes through a gateway and default routes. The networks of dockerd have
// other routes, to bridges on this host.
func routesOut() ([]string, error) {
	routes, err := netlink.RouteList(nil, netlink.FAMILY_ALL)
	if err != nil {
		return nil, fmt.Errorf("list routes: %w", err)
	}
	out := []string{}
	for _, r := range routes {
		everywhere := r.Dst == nil || r.Dst.IP.IsUnspecified()
		if r.Gw != nil || len(r.MultiPath) > 0 || everywhere {
			out = append(out, r.String())
		}
	}
	return out, nil
}

// countContainers counts the containers that dockerd has, and the tasks that containerd ever started.
func countContainers() (int, error) {
	total := 0
	for _, pattern := range []string{
		dataRoot + "/containers/*",
		ctrdRoot + "/io.containerd.runtime.v*/*/*", ctrdState + "/io.containerd.runtime.v*/*/*",
		execRoot + "/*/io.containerd.runtime.v*/*/*",
	} {
		found, err := filepath.Glob(pattern)
		if err != nil {
			return total, err
		}
		total += len(found)
	}
	return total, nil
}
