package dockerd

import (
	"net"
	"regexp"

	"github.com/vishvananda/netlink"
)

// overlayDevice matches dockerd's name for a VXLAN device: its VNI, and the start of its network's ID.
var overlayDevice = regexp.MustCompile(`^vx-[0-9a-f]{6}-[0-9a-z]{5}$`)

// removeLeftoverVXLANs must be called only while dockerd is down.
//
// The device of an overlay network passes through the host's namespace when the first task starts, and when the last one
// ends. If dockerd exits meanwhile, the device stays, and no task on this host can join that network again
// (seen on 29.6.0).
//
// It ignores errors, because the shipped units may not change the network. swarmdr services then names the remedy.
func removeLeftoverVXLANs() {
	links, _ := netlink.LinkList()
	for _, link := range links {
		isUnused := link.Attrs().Flags&net.FlagUp == 0
		if link.Type() == "vxlan" && isUnused && overlayDevice.MatchString(link.Attrs().Name) {
			_ = netlink.LinkDel(link)
		}
	}
}
