package engine

import (
	"cmp"
	"context"
	"fmt"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// Node is a member of the swarm, as the API lists it.
type Node struct {
	NodeID       string
	Hostname     string
	State        string // ready, down, unknown, disconnected
	Availability string // active, pause, drain
	Labels       map[string]string

	// These fields describe the node's raft member. They are zero if it has none.
	Addr         string // host:port
	Reachability string // reachable, unreachable, unknown
	Leader       bool

	// Stale is true if the node has the role manager but is not a raft member: a dead manager
	// after a recovery, or a promotion in progress.
	Stale bool
}

// Nodes lists all nodes. It needs a leader.
func (c *Client) Nodes(ctx context.Context) ([]Node, error) {
	list, err := c.nodes(ctx)
	if err != nil {
		return nil, err
	}
	var nodes []Node
	for _, n := range list {
		nodes = append(nodes, nodeOf(n))
	}
	return nodes, nil
}

// FindNode returns nil if the swarm has no such node. It needs a leader.
func (c *Client) FindNode(ctx context.Context, nodeID string) (*Node, error) {
	list, err := query(ctx, c, "find node "+nodeID, c.api.NodeList, client.NodeListOptions{Filters: client.Filters{}.Add("id", nodeID)})
	for _, n := range list.Items {
		if n.ID == nodeID {
			return new(nodeOf(n)), nil
		}
	}
	return nil, err
}

// ConstraintsOn returns the constraints that name a node ID, by the name of their service. It needs a leader.
func (c *Client) ConstraintsOn(ctx context.Context, nodeID string) (map[string][]string, error) {
	list, err := query(ctx, c, "list services", c.api.ServiceList, client.ServiceListOptions{})
	found := map[string][]string{}
	for _, s := range list.Items {
		for _, constraint := range cmp.Or(s.Spec.TaskTemplate.Placement, &swarm.Placement{}).Constraints {
			if (workload.Service{Constraints: []string{constraint}}).NamesNode(nodeID) {
				found[s.Spec.Name] = append(found[s.Spec.Name], constraint)
			}
		}
	}
	return found, err
}

// Managers lists the managers, including stale nodes. It needs a leader.
//
// The list outlives the quorum. With two of three killed, it showed both as unreachable
// within 1.5 s, and the survivor as leader for 17 s. Calls then took 20 s to fail; after 28
// s ErrNoLeader came at once (Docker 20.10.24).
func (c *Client) Managers(ctx context.Context) ([]Node, error) {
	list, err := c.nodes(ctx)
	if err != nil {
		return nil, err
	}
	var managers []Node
	for _, n := range list {
		if n.ManagerStatus != nil || n.Spec.Role == swarm.NodeRoleManager {
			managers = append(managers, nodeOf(n))
		}
	}
	return managers, nil
}

func nodeOf(n swarm.Node) Node {
	node := Node{
		NodeID:       n.ID,
		Hostname:     sanitize.Text(n.Description.Hostname),
		State:        string(n.Status.State),
		Availability: string(n.Spec.Availability),
		Labels:       n.Spec.Labels,
		Stale:        n.ManagerStatus == nil && n.Spec.Role == swarm.NodeRoleManager,
	}
	if m := n.ManagerStatus; m != nil {
		node.Addr = m.Addr
		node.Reachability = string(m.Reachability)
		node.Leader = m.Leader
	}
	return node
}

func (c *Client) nodes(ctx context.Context) ([]swarm.Node, error) {
	list, err := query(ctx, c, "list nodes", c.api.NodeList, client.NodeListOptions{})
	return list.Items, err
}

// SetRole sets a node's desired role, manager or worker. It does not wait: see
// WaitReachable.
func (c *Client) SetRole(ctx context.Context, nodeID, role string) error {
	return c.call(ctx, "set role of node "+nodeID, callTimeout, func(ctx context.Context) error {
		return c.updateNode(ctx, nodeID, func(spec *swarm.NodeSpec) { spec.Role = swarm.NodeRole(role) })
	})
}

// UpdateNode changes the spec of a node in one write. It calls change again if the swarm
// changed the node in between. It needs a leader.
func (c *Client) UpdateNode(ctx context.Context, nodeID string, change func(*swarm.NodeSpec)) error {
	return c.call(ctx, "update node "+nodeID, callTimeout, func(ctx context.Context) error {
		return c.updateNode(ctx, nodeID, change)
	})
}

func (c *Client) updateNode(ctx context.Context, nodeID string, change func(*swarm.NodeSpec)) error {
	return retryOnConflict(ctx, func() error {
		n, err := c.api.NodeInspect(ctx, nodeID, client.NodeInspectOptions{})
		if err != nil {
			return err
		}
		change(&n.Node.Spec)
		_, err = c.api.NodeUpdate(ctx, nodeID, client.NodeUpdateOptions{Version: n.Node.Version, Spec: n.Node.Spec})
		return err
	})
}

// retryOnConflict repeats a read-modify-write. The swarm may change the status of a node or
// service at any time.
func retryOnConflict(ctx context.Context, update func() error) error {
	for {
		err := update()
		if err == nil || !outOfSequence(err) || ctx.Err() != nil {
			return err
		}
	}
}

// RemoveNode succeeds if the node is already gone. force also removes a live node or a
// stale node, whose demotion fails with "can't find manager in raft memberlist".
func (c *Client) RemoveNode(ctx context.Context, nodeID string, force bool) error {
	return c.call(ctx, "remove node "+nodeID, callTimeout, func(ctx context.Context) error {
		_, err := c.api.NodeRemove(ctx, nodeID, client.NodeRemoveOptions{Force: force})
		if errdefs.IsNotFound(err) {
			return nil
		}
		return err
	})
}

// WaitReachable polls until this dockerd is an active manager and lists the node as reachable. If ctx
// is done first, the error has the last state.
func (c *Client) WaitReachable(ctx context.Context, nodeID string) error {
	var last string
	err := await.Done(ctx, func() (bool, error) {
		done, seen := c.reachable(ctx, nodeID)
		if last == "" || ctx.Err() == nil { // the result of a canceled call is meaningless
			last = seen
		}
		return done, nil
	})
	if err != nil {
		return fmt.Errorf("wait for manager %s: %w (last: %s)", nodeID, err, last)
	}
	return nil
}

func (c *Client) reachable(ctx context.Context, nodeID string) (ok bool, seen string) {
	st, err := c.Status(ctx)
	if err != nil {
		return false, err.Error()
	}
	if st.State != StateActive || !st.ControlAvailable {
		return false, fmt.Sprintf("the queried node is %s %s", st.State, st.Error)
	}
	managers, err := c.Managers(ctx)
	if err != nil {
		return false, err.Error()
	}
	for _, m := range managers {
		if m.NodeID == nodeID {
			return m.Reachability == string(swarm.ReachabilityReachable), "it is listed as " + m.Reachability
		}
	}
	return false, "it is not listed"
}
