package engine

import (
	"context"
	"fmt"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

var _ lease.Store = (*Client)(nil)

// LeaseStore returns the store of the swarm's lease.
func (d Daemon) LeaseStore() lease.Store { return d.Client }

// leaseText is the content of the lease's config. Every update must repeat it, also across releases, so
// it cannot be reworded.
const leaseText = "made by swarmdr to agree on one manager at a time: its labels say who\n"

// ReadLabels implements lease.Store. It needs a leader. It lists instead of inspecting: an
// inspect by name answers "not found" if the leader is lost halfway (moby
// daemon/cluster/helpers.go).
func (c *Client) ReadLabels(ctx context.Context, name string) (lease.Object, error) {
	r, err := query(ctx, c, "read config "+name, c.api.ConfigList, client.ConfigListOptions{Filters: make(client.Filters).Add("name", name)})
	if err != nil {
		return lease.Object{}, err
	}
	for _, o := range r.Items { // the filter matches prefixes
		if o.Spec.Name == name {
			return lease.Object{ID: o.ID, Name: name, Version: o.Version.Index, Labels: o.Spec.Labels, Created: o.CreatedAt}, nil
		}
	}
	return lease.Object{}, fmt.Errorf("read config %s: %w", name, lease.ErrNotExist)
}

// CreateLabels implements lease.Store. It needs a leader.
func (c *Client) CreateLabels(ctx context.Context, name string, labels map[string]string) error {
	_, err := query(ctx, c, "create config "+name, c.api.ConfigCreate, client.ConfigCreateOptions{Spec: labelled(name, labels)})
	if errdefs.IsConflict(err) || errdefs.IsAlreadyExists(err) {
		return fmt.Errorf("%w: %w", lease.ErrConflict, err)
	}
	return err
}

// UpdateLabels implements lease.Store. It needs a leader.
func (c *Client) UpdateLabels(ctx context.Context, o lease.Object) error {
	err := c.call(ctx, "update config "+o.Name, callTimeout, func(ctx context.Context) error {
		_, err := c.api.ConfigUpdate(ctx, o.ID, client.ConfigUpdateOptions{
			Version: swarm.Version{Index: o.Version}, Spec: labelled(o.Name, o.Labels),
		})
		return err
	})
	if errdefs.IsNotFound(err) {
		return fmt.Errorf("%w: %w", lease.ErrNotExist, err)
	}
	if err != nil && outOfSequence(err) {
		return fmt.Errorf("%w: %w", lease.ErrConflict, err)
	}
	return err
}

// outOfSequence matches the text of ErrSequenceConflict (swarmkit
// manager/state/store/memory.go), because the status is only 500.
func outOfSequence(err error) bool { return strings.Contains(err.Error(), "update out of sequence") }

func labelled(name string, labels map[string]string) swarm.ConfigSpec {
	text := leaseText
	if name == workload.PolicyConfig {
		text = "The labels of this config have the policy for backups. See `swarmdr volume policy`.\n"
	}
	return swarm.ConfigSpec{Annotations: swarm.Annotations{Name: name, Labels: labels}, Data: []byte(text)}
}
