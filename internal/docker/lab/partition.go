package lab

import (
	"errors"
	"fmt"
	"net"
	"slices"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"
)

// Partition cuts the links between name and each of the others, or between name
// and all nodes if no others are named. Packets disappear without an answer, as
// if a cable was unplugged, on existing and new connections.
//
// Each side gets a permanent neighbour entry for the other with a hardware
// address that nobody has. A blackhole route would also work without a firewall,
// but it would not be silent: the kernel returns EINVAL to the sender.
func (l *Lab) Partition(name string, others ...string) error {
	n, err := l.Node(name)
	if err != nil {
		return err
	}
	peers, err := l.nodesNamed(others)
	if err != nil {
		return err
	}
	if len(peers) == 0 {
		peers = l.Nodes()
	}
	return eachPair([]*Node{n}, peers, (*Node).cut)
}

// Heal restores all cut links of the named nodes, or of all.
func (l *Lab) Heal(names ...string) error {
	nodes, err := l.nodesNamed(names)
	if err != nil {
		return err
	}
	if len(nodes) == 0 {
		nodes = l.Nodes()
	}
	return eachPair(nodes, l.Nodes(), (*Node).reconnect)
}

func eachPair(from, to []*Node, f func(n, peer *Node) error) error {
	for _, n := range from {
		for _, peer := range to {
			if n == peer {
				continue
			}
			if err := errors.Join(f(n, peer), f(peer, n)); err != nil {
				return err
			}
		}
	}
	return nil
}

// cut drops the packets from n to peer.
func (n *Node) cut(peer *Node) error {
	return n.neighbour(peer, "cut", (*netlink.Handle).NeighSet)
}

func (n *Node) reconnect(peer *Node) error {
	return n.neighbour(peer, "reconnect", func(h *netlink.Handle, entry *netlink.Neigh) error {
		cut, err := isCut(h, entry)
		if err != nil || !cut {
			return err
		}
		return h.NeighDel(entry)
	})
}

func isCut(h *netlink.Handle, entry *netlink.Neigh) (bool, error) {
	all, err := h.NeighList(entry.LinkIndex, unix.AF_INET)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(all, func(e netlink.Neigh) bool {
		return e.IP.Equal(entry.IP) && e.State == netlink.NUD_PERMANENT
	}), nil
}

func (n *Node) neighbour(peer *Node, verb string, do func(*netlink.Handle, *netlink.Neigh) error) error {
	return inNetNS(n.NetNS(), func(h *netlink.Handle, _ netns.NsHandle) error {
		link, err := h.LinkByName(nodeLink)
		if err != nil {
			return fmt.Errorf("find link of %s: %w", n.Name, err)
		}
		entry := &netlink.Neigh{
			LinkIndex: link.Attrs().Index, Family: unix.AF_INET,
			State: netlink.NUD_PERMANENT, IP: peer.Address.AsSlice(),
			HardwareAddr: net.HardwareAddr{0x02, 0, 0, 0, 0, 0x01},
		}
		if err := do(h, entry); err != nil {
			return fmt.Errorf("%s link %s-%s: %w", verb, n.Name, peer.Name, err)
		}
		return nil
	})
}
