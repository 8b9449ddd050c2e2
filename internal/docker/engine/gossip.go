package engine

import (
	"cmp"
	"context"
	"net"
	"slices"

	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

func (c *Client) overlayNetworks(ctx context.Context) ([]network.Summary, error) {
	list, err := query(ctx, c, "list overlay networks", c.api.NetworkList, client.NetworkListOptions{Filters: make(client.Filters).Add("driver", "overlay")})
	return list.Items, err
}

// peers returns IP addresses, including this node's own if it has joined the network. dockerd takes
// them from its gossip database, and lists them only if one network is inspected.
func (c *Client) peers(ctx context.Context, networkID string) (all []string, err error) {
	err = c.call(ctx, "inspect network "+networkID, callTimeout, func(ctx context.Context) error {
		r, err := c.api.NetworkInspect(ctx, networkID, client.NetworkInspectOptions{})
		for _, p := range r.Network.Peers {
			all = append(all, p.IP.String())
		}
		return err
	})
	return slices.Compact(slices.Sorted(slices.Values(all))), err
}

// IngressPeers returns the addresses of the nodes with which this one shares the ingress network, or
// nothing if there is no such network. It needs no manager.
func (c *Client) IngressPeers(ctx context.Context) ([]string, error) {
	networks, err := c.overlayNetworks(ctx)
	if i := slices.IndexFunc(networks, func(n network.Summary) bool { return n.Ingress }); i >= 0 {
		return c.peers(ctx, networks[i].ID)
	}
	return nil, err
}

// LacksIngress reports whether the swarm has an ingress network that this manager has not joined.
func (c *Client) LacksIngress(ctx context.Context) (bool, error) {
	networks, err := c.overlayNetworks(ctx)
	i := slices.IndexFunc(networks, func(n network.Summary) bool { return n.Ingress })
	if i < 0 {
		return false, err
	}
	peers, err := c.peers(ctx, networks[i].ID)
	return err == nil && len(peers) == 0, err
}

// OutsideGossip returns the nodes that are not gossip peers of this manager, whose node ID is self. If the
// manager has no overlay networks, it returns only that node. Without an ingress network, dockerd lists
// peers only for the networks of this manager's own tasks. It needs a leader.
func (c *Client) OutsideGossip(ctx context.Context, self string) (outside []quorum.GossipNode, err error) {
	members, err := c.gossipMembers(ctx, self)
	if err != nil || len(members) == 0 {
		return nil, err
	}
	list, err := c.nodes(ctx)
	if err != nil {
		return nil, err
	}
	for networkID, isMember := range members {
		peers, err := c.peers(ctx, networkID)
		if err != nil {
			return nil, err
		}
		var nodes []quorum.GossipNode
		for _, n := range list {
			if len(peers) > 0 || n.ID == self {
				nodes = append(nodes, gossipNode(n, isMember))
			}
		}
		for _, n := range quorum.OutsideGossip(nodes, peers) {
			if !slices.ContainsFunc(outside, func(other quorum.GossipNode) bool { return other.ID == n.ID }) {
				outside = append(outside, n)
			}
		}
	}
	slices.SortFunc(outside, func(a, b quorum.GossipNode) int { return cmp.Compare(a.Hostname, b.Hostname) })
	return outside, nil
}

// gossipMembers returns the networks to inspect, each with the nodes that run tasks in it. That is nil
// for the ingress network, which every node joins.
func (c *Client) gossipMembers(ctx context.Context, self string) (map[string]map[string]bool, error) {
	networks, err := c.overlayNetworks(ctx)
	if i := slices.IndexFunc(networks, func(n network.Summary) bool { return n.Ingress }); i >= 0 {
		return map[string]map[string]bool{networks[i].ID: nil}, nil
	}
	if len(networks) == 0 {
		return nil, err
	}
	tasks, err := query(ctx, c, "list tasks", c.api.TaskList, client.TaskListOptions{Filters: make(client.Filters).Add("desired-state", "running")})
	members := map[string]map[string]bool{}
	for _, n := range networks {
		nodes := map[string]bool{}
		for _, t := range tasks.Items {
			isAttached := slices.ContainsFunc(t.NetworksAttachments, func(a swarm.NetworkAttachment) bool { return a.Network.ID == n.ID })
			nodes[t.NodeID] = nodes[t.NodeID] || (isAttached && t.Status.State == swarm.TaskStateRunning)
		}
		if nodes[self] {
			members[n.ID] = nodes
		}
	}
	return members, err
}

func gossipNode(n swarm.Node, isMember map[string]bool) quorum.GossipNode {
	g := quorum.GossipNode{
		ID: n.ID, Hostname: sanitize.Text(cmp.Or(n.Description.Hostname, n.ID)), Addr: n.Status.Addr, Manager: n.ManagerStatus != nil, Changed: n.UpdatedAt,
		Down: n.Status.State == swarm.NodeStateDown || (isMember != nil && !isMember[n.ID]),
	}
	g.Expected = !g.Down && n.Status.State == swarm.NodeStateReady
	if g.Manager { // it may connect to itself through loopback
		g.Addr, _, _ = net.SplitHostPort(n.ManagerStatus.Addr)
	}
	return g
}
