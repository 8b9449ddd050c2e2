package engine

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/client"
)

// Attachment has the settings with which a container is connected to a network.
type Attachment struct {
	Network    string                      `json:"network"`
	Aliases    []string                    `json:"aliases,omitempty"`
	Addresses  *network.EndpointIPAMConfig `json:"addresses,omitempty"`
	Links      []string                    `json:"links,omitempty"`
	DriverOpts map[string]string           `json:"driver_opts,omitempty"`
	GwPriority int                         `json:"gw_priority,omitempty"`
}

// attachmentsOf returns all user-defined networks of a container. It does not ask which of them are attachable,
// because a manager without a leader takes too long to answer that.
func attachmentsOf(found *container.InspectResponse) (all []Attachment) {
	endpoints := cmp.Or(found.NetworkSettings, &container.NetworkSettings{}).Networks
	for _, name := range slices.Sorted(maps.Keys(endpoints)) {
		e := endpoints[name]
		if e == nil || !container.NetworkMode(name).IsUserDefined() {
			continue
		}
		if found.State.Running && !found.State.Restarting && e.EndpointID == "" { // left by a connection that failed
			continue
		}
		all = append(all, Attachment{name, e.Aliases, e.IPAMConfig, e.Links, e.DriverOpts, e.GwPriority})
	}
	return all
}

// ConnectAgain connects a container to a network that it has lost, and reports whether it did. The dockerd must be
// a manager with a leader.
func (c *Client) ConnectAgain(ctx context.Context, id string, a Attachment) (connected bool, err error) {
	found, err := c.inspectStandalone(ctx, id)
	if err != nil || found == nil {
		return false, err
	}
	if slices.ContainsFunc(attachmentsOf(found), func(now Attachment) bool { return now.Network == a.Network }) {
		return false, nil
	}
	// On a swarm's network, dockerd reports an assigned address as if it were fixed. Asking for that address would
	// make it so, and the container would fail to start once a task has it.
	isAssigned, err := c.hasAutomaticSubnet(ctx, a.Network)
	if err != nil {
		return false, err
	}
	if isAssigned {
		a.Addresses = nil
	}
	err = c.call(ctx, "connect the container", changeTimeout, func(ctx context.Context) error {
		_, err := c.api.NetworkConnect(ctx, a.Network, client.NetworkConnectOptions{Container: id, EndpointConfig: &network.EndpointSettings{
			Aliases: a.Aliases, IPAMConfig: a.Addresses, Links: a.Links, DriverOpts: a.DriverOpts, GwPriority: a.GwPriority,
		}})
		return err
	})
	return err == nil, err
}

// hasAutomaticSubnet reports whether Swarm is known to have chosen the subnet of a network. The API shows the spec
// of a network only in its tasks.
func (c *Client) hasAutomaticSubnet(ctx context.Context, name string) (bool, error) {
	current := make(client.Filters).Add("desired-state", "running", "ready") // a task is ready during its restart delay
	tasks, err := query(ctx, c, "list tasks", c.api.TaskList, client.TaskListOptions{Filters: current})
	for _, t := range tasks.Items {
		for _, a := range t.NetworksAttachments {
			if spec := a.Network.Spec; spec.Name == name {
				hasSubnet := spec.IPAMOptions != nil && len(spec.IPAMOptions.Configs) > 0
				return !hasSubnet && spec.ConfigFrom == nil, nil
			}
		}
	}
	return false, err
}
