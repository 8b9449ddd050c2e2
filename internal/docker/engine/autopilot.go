package engine

import (
	"context"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// UpdateNode changes the spec of a node in one write. It calls change again if the swarm
// changed the node in between. It needs a leader.
func (c *Client) UpdateNode(ctx context.Context, nodeID string, change func(*swarm.NodeSpec)) error {
	return c.call(ctx, "update node "+nodeID, callTimeout, func(ctx context.Context) error {
		return c.updateNode(ctx, nodeID, change)
	})
}

// EngineVersion returns the version of dockerd. Unlike Status, it does not wait for a leader.
func (c *Client) EngineVersion(ctx context.Context) (version string, err error) {
	err = c.call(ctx, "read engine version", callTimeout, func(ctx context.Context) error {
		r, err := c.api.ServerVersion(ctx, client.ServerVersionOptions{})
		version = sanitize.Text(r.Version)
		return err
	})
	return version, err
}
