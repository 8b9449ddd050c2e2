package engine

import (
	"context"
	"errors"
	"maps"

	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func (c *Client) policyObject(ctx context.Context) (lease.Object, error) {
	o, err := c.ReadLabels(ctx, workload.PolicyConfig)
	if errors.Is(err, lease.ErrNotExist) {
		return o, nil
	}
	return o, err
}

// EditPolicy changes the swarm's policy for backups, and reports whether that was necessary. It calls edit again
// after a concurrent change. It needs a leader.
func (c *Client) EditPolicy(ctx context.Context, edit func(*workload.Policy) error) (changed bool, err error) {
	for {
		o, err := c.policyObject(ctx)
		if err != nil {
			return false, err
		}
		labels, err := workload.EditPolicy(o.Labels, edit)
		if err != nil || maps.Equal(labels, o.Labels) {
			return false, err
		}
		o.Labels = labels
		if o.ID == "" {
			err = c.CreateLabels(ctx, workload.PolicyConfig, labels)
		} else {
			err = c.UpdateLabels(ctx, o)
		}
		if !errors.Is(err, lease.ErrConflict) {
			return err == nil, err
		}
	}
}

// Policy returns the zero value if the swarm has none.
func (c *Client) Policy(ctx context.Context) (workload.Policy, error) {
	o, err := c.policyObject(ctx)
	return workload.ParsePolicy(o.Labels, o.Created), err
}
