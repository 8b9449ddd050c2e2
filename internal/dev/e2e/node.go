package e2e

import (
	"fmt"
	"path/filepath"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"
	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// Nodes returns the swarm's nodes as that manager lists them.
func (f *Fixture) Nodes(node string) []swarm.Node {
	f.Helper()
	r, err := f.Client(node).NodeList(f.Context(), client.NodeListOptions{})
	f.Check(err)
	return r.Items
}

// UpdateNode changes a node's spec, and retries if dockerd has just changed the node.
func (f *Fixture) UpdateNode(manager, id string, change func(*swarm.NodeSpec)) {
	f.Helper()
	c := f.Client(manager)
	defer c.Close()
	f.WaitFor("node "+id+" is updated", func() bool {
		now, err := c.NodeInspect(f.Context(), id, client.NodeInspectOptions{})
		f.Check(err)
		change(&now.Node.Spec)
		_, err = c.NodeUpdate(f.Context(), id, client.NodeUpdateOptions{Version: now.Node.Version, Spec: now.Node.Spec})
		return err == nil
	})
}

// AddAddress gives the host one more address on its interface in the lab.
func (f *Fixture) AddAddress(node, cidr string) {
	f.Helper()
	handle, err := netns.GetFromPath(f.Node(node).NetNS())
	f.Check(err)
	defer handle.Close()
	h, err := netlink.NewHandleAt(handle)
	f.Check(err)
	defer h.Close()
	link, err := h.LinkByName("eth0")
	f.Check(err)
	addr, err := netlink.ParseAddr(cidr)
	f.Check(err)
	f.Check(h.AddrAdd(link, addr))
}

// AwaitLogs waits until every manager has committed the whole log. A manager that is killed right
// after it joined, before it has committed the membership, never recovers (26.1.5 logs "ignored
// message to unknown peer" forever).
func (f *Fixture) AwaitLogs() {
	f.Helper()
	f.WaitFor("every manager has the whole log", func() bool {
		last := uint64(0)
		for _, name := range f.Others("") {
			at, err := recovery.ReadPosition(f.Node(name).SwarmDir())
			if err != nil || at.Commit+2 < at.Index || last != 0 && at.Index != last {
				return false
			}
			last = at.Index
		}
		return last > 0
	})
}

// Move gives the host another address instead of its own.
func (f *Fixture) Move(node, addr string) {
	f.Helper()
	f.Succeed(node, fmt.Sprintf("ip address del %s/24 dev eth0 && ip address add %s/24 dev eth0", f.Node(node).Address, addr))
}

// BlockStart keeps the lab from starting a host's dockerd until release is called, so that a cold
// backup cannot finish before the test has seen dockerd down.
func (f *Fixture) BlockStart(node string) (release func()) {
	f.Helper()
	lock, err := durable.Lock(f.Context(), filepath.Join(f.Node(node).Dir(), "start.lock"))
	f.Check(err)
	release = func() { lock.Close() }
	f.Cleanup(release)
	return release
}

// AwaitStopped waits until the host has no dockerd process.
func (f *Fixture) AwaitStopped(node string) {
	f.Helper()
	f.WaitFor("the engine of "+node+" is down", func() bool { return f.Node(node).PID() == 0 })
}

// NodeID asks the host's own dockerd for its swarm node ID.
func (f *Fixture) NodeID(node string) string {
	f.Helper()
	c, err := engine.Connect(f.Node(node).DockerHost(), engine.Options{})
	f.Check(err)
	defer c.Close()
	st, err := c.Status(f.Context())
	f.Check(err)
	return st.NodeID
}
