package e2e

import (
	"fmt"
	"path/filepath"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"
	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func (f *fixture) nodes(node string) []swarm.Node {
	f.Helper()
	r, err := f.client(node).NodeList(f.Context(), client.NodeListOptions{})
	f.check(err)
	return r.Items
}

// updateNode changes a node's spec, and retries if dockerd has just changed the node.
func (f *fixture) updateNode(manager, id string, change func(*swarm.NodeSpec)) {
	f.Helper()
	c := f.client(manager)
	defer c.Close()
	f.waitFor("node "+id+" is updated", func() bool {
		now, err := c.NodeInspect(f.Context(), id, client.NodeInspectOptions{})
		f.check(err)
		change(&now.Node.Spec)
		_, err = c.NodeUpdate(f.Context(), id, client.NodeUpdateOptions{Version: now.Node.Version, Spec: now.Node.Spec})
		return err == nil
	})
}

// addAddress gives the host one more address on its interface in the lab.
func (f *fixture) addAddress(node, cidr string) {
	f.Helper()
	handle, err := netns.GetFromPath(f.node(node).NetNS())
	f.check(err)
	defer handle.Close()
	h, err := netlink.NewHandleAt(handle)
	f.check(err)
	defer h.Close()
	link, err := h.LinkByName("eth0")
	f.check(err)
	addr, err := netlink.ParseAddr(cidr)
	f.check(err)
	f.check(h.AddrAdd(link, addr))
}

// awaitLogs waits until every manager has committed the whole log. A manager that is killed right
// after it joined, before it has committed the membership, never recovers (26.1.5 logs "ignored
// message to unknown peer" forever).
func (f *fixture) awaitLogs() {
	f.Helper()
	f.waitFor("every manager has the whole log", func() bool {
		last := uint64(0)
		for _, name := range f.others("") {
			at, err := recovery.ReadPosition(f.node(name).SwarmDir())
			if err != nil || at.Commit+2 < at.Index || last != 0 && at.Index != last {
				return false
			}
			last = at.Index
		}
		return last > 0
	})
}

// move gives the host another address instead of its own.
func (f *fixture) move(node, addr string) {
	f.Helper()
	f.succeed(node, fmt.Sprintf("ip address del %s/24 dev eth0 && ip address add %s/24 dev eth0", f.node(node).Address, addr))
}

// blockStart keeps the lab from starting a host's dockerd until release is called, so that a cold
// backup cannot finish before the test has seen dockerd down.
func (f *fixture) blockStart(node string) (release func()) {
	f.Helper()
	lock, err := durable.LockFile(f.Context(), filepath.Join(f.node(node).Dir(), "start.lock"))
	f.check(err)
	release = func() { lock.Close() }
	f.Cleanup(release)
	return release
}

func (f *fixture) awaitStopped(node string) {
	f.Helper()
	f.waitFor("the engine of "+node+" is down", func() bool { return f.node(node).PID() == 0 })
}
