package engine

import (
	"context"
	"time"

	"github.com/moby/moby/client"
)

// Inventory maps the ID of each object to the raft index of its last change.
type Inventory struct {
	Services map[string]uint64
	// Networks have scope swarm. The API omits the two predefined ones, bridge and host, and
	// gives no versions: all are 0.
	Networks map[string]uint64
	Secrets  map[string]uint64
	Configs  map[string]uint64
	Nodes    map[string]uint64
}

// listTimeout is long because the list of configs includes their contents: 286 MB took Docker
// 20.10 up to 30 s.
const listTimeout = 5 * time.Minute

// Inventory lists the swarm's objects, one kind after another, not atomically. It needs a
// leader.
func (c *Client) Inventory(ctx context.Context) (Inventory, error) {
	inv := Inventory{map[string]uint64{}, map[string]uint64{}, map[string]uint64{}, map[string]uint64{}, map[string]uint64{}}
	for _, l := range []struct {
		verb string
		into map[string]uint64
		read func(context.Context, map[string]uint64) error
	}{
		{"list services", inv.Services, c.services},
		{"list networks", inv.Networks, c.networks},
		{"list secrets", inv.Secrets, c.secrets},
		{"list configs", inv.Configs, c.configs},
		{"list nodes", inv.Nodes, c.nodeVersions},
	} {
		err := c.call(ctx, l.verb, listTimeout, func(ctx context.Context) error { return l.read(ctx, l.into) })
		if err != nil {
			return Inventory{}, err
		}
	}
	return inv, nil
}

func (c *Client) services(ctx context.Context, into map[string]uint64) error {
	r, err := c.api.ServiceList(ctx, client.ServiceListOptions{})
	for _, s := range r.Items {
		into[s.ID] = s.Version.Index
	}
	return err
}

func (c *Client) networks(ctx context.Context, into map[string]uint64) error {
	r, err := c.api.NetworkList(ctx, client.NetworkListOptions{
		Filters: make(client.Filters).Add("scope", "swarm"),
	})
	for _, n := range r.Items {
		into[n.ID] = 0
	}
	return err
}

func (c *Client) secrets(ctx context.Context, into map[string]uint64) error {
	r, err := c.api.SecretList(ctx, client.SecretListOptions{})
	for _, s := range r.Items {
		into[s.ID] = s.Version.Index
	}
	return err
}

func (c *Client) configs(ctx context.Context, into map[string]uint64) error {
	r, err := c.api.ConfigList(ctx, client.ConfigListOptions{})
	for _, s := range r.Items {
		into[s.ID] = s.Version.Index
	}
	return err
}

func (c *Client) nodeVersions(ctx context.Context, into map[string]uint64) error {
	list, err := c.api.NodeList(ctx, client.NodeListOptions{})
	for _, n := range list.Items {
		into[n.ID] = n.Version.Index
	}
	return err
}
