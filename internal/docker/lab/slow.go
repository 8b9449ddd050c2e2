package lab

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"
)

// Slow delays the named node's traffic in both directions until restore is called or this
// process ends. Many kernels lack netem, so this process relays the frames between two
// TAP devices.
func (l *Lab) Slow(name string, delay time.Duration) (restore func() error, err error) {
	if _, err := l.Node(name); err != nil {
		return nil, err
	}
	s := slowLine{lab: l, node: name, bridge: name + "-slow"}
	if s.near, err = l.openTAP(name + "-near"); err == nil {
		s.far, err = l.openTAP(name + "-far")
	}
	if err == nil {
		err = s.insert()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("slow down %s: %w", name, err), s.remove())
	}
	go relayFrames(s.near, s.far, delay)
	go relayFrames(s.far, s.near, delay)
	return s.remove, nil
}

// slowLine sits between a node and the lab's bridge. The node's port shares a separate
// bridge with near; far is on the lab's bridge.
type slowLine struct {
	lab          *Lab
	node, bridge string
	near, far    *os.File
}

func (s *slowLine) insert() error {
	return inNetNS(s.lab.bridgePath(), func(h *netlink.Handle, _ netns.NsHandle) error {
		return errors.Join(
			h.LinkAdd(&netlink.Bridge{LinkAttrs: attrs(s.bridge)}),
			plug(h, s.node+"-far", bridgeLink), plug(h, s.node+"-near", s.bridge),
			setUp(h, s.bridge, s.node+"-near", s.node+"-far"),
			plug(h, s.node, s.bridge),
		)
	})
}

// remove reconnects the node directly. Closing the files deletes the TAP devices.
func (s *slowLine) remove() error {
	err := inNetNS(s.lab.bridgePath(), func(h *netlink.Handle, _ netns.NsHandle) error {
		err := plug(h, s.node, bridgeLink)
		if link, lookErr := h.LinkByName(s.bridge); lookErr == nil {
			err = errors.Join(err, h.LinkDel(link))
		}
		return err
	})
	for _, tap := range []*os.File{s.near, s.far} {
		if tap != nil {
			err = errors.Join(err, tap.Close())
		}
	}
	return err
}

func plug(h *netlink.Handle, port, bridge string) error {
	link, err := h.LinkByName(port)
	if err != nil {
		return fmt.Errorf("find port %s: %w", port, err)
	}
	master, err := h.LinkByName(bridge)
	if err != nil {
		return fmt.Errorf("find bridge %s: %w", bridge, err)
	}
	return h.LinkSetMaster(link, master)
}

// openTAP creates a TAP device in the bridge's namespace. The file reads and writes
// frames, and can be closed during a read.
func (l *Lab) openTAP(name string) (*os.File, error) {
	fd := -1
	err := InNetwork(l.bridgePath(), func() (err error) {
		if fd, err = unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0); err != nil {
			return err
		}
		request, err := unix.NewIfreq(name)
		if err != nil {
			return err
		}
		request.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI)
		return unix.IoctlIfreq(fd, unix.TUNSETIFF, request)
	})
	if err != nil && fd >= 0 {
		_ = unix.Close(fd)
	}
	if err != nil {
		return nil, fmt.Errorf("make TAP device %s: %w", name, err)
	}
	return os.NewFile(uintptr(fd), name), nil
}

// relayFrames forwards delayed frames until from is closed. Like a real link, it drops
// frames that the other device rejects.
func relayFrames(from, to *os.File, delay time.Duration) {
	type frame struct {
		data []byte
		due  time.Time
	}
	line := make(chan frame, 1<<12)
	defer close(line)
	go func() {
		for f := range line {
			time.Sleep(time.Until(f.due))
			_, _ = to.Write(f.data)
		}
	}()
	buf := make([]byte, 1<<16)
	for {
		n, err := from.Read(buf)
		if err != nil {
			return
		}
		line <- frame{bytes.Clone(buf[:n]), time.Now().Add(delay)}
	}
}
