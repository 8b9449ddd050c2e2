package engine

import (
	"context"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"
)

// WriteBarrier creates a config and removes it again. It returns the config's ID and a raft index: every write
// acknowledged before the call is at or below that index, and the config's entries are above it. It
// needs a leader.
//
// An object's version is the leader's commit index at the time of the proposal (swarmkit
// manager/state/raft/raft.go, GetVersion).
func (c *Client) WriteBarrier(ctx context.Context, name string) (id string, index uint64, err error) {
	err = c.call(ctx, "create a write barrier", callTimeout, func(ctx context.Context) error {
		if id, err = c.createMark(ctx, name); err != nil {
			return err
		}
		config, err := c.api.ConfigInspect(ctx, id, client.ConfigInspectOptions{})
		if err != nil {
			return err
		}
		index = config.Config.Version.Index
		_, err = c.api.ConfigRemove(ctx, id, client.ConfigRemoveOptions{})
		return err
	})
	return id, index, err
}

// createMark replaces a write barrier that a killed run left behind.
func (c *Client) createMark(ctx context.Context, name string) (string, error) {
	spec := swarm.ConfigSpec{Annotations: swarm.Annotations{Name: name}, Data: []byte("passing")}
	made, err := c.api.ConfigCreate(ctx, client.ConfigCreateOptions{Spec: spec})
	if !errdefs.IsConflict(err) && !errdefs.IsAlreadyExists(err) {
		return made.ID, err
	}
	if _, err := c.api.ConfigRemove(ctx, name, client.ConfigRemoveOptions{}); err != nil {
		return "", err
	}
	made, err = c.api.ConfigCreate(ctx, client.ConfigCreateOptions{Spec: spec})
	return made.ID, err
}
