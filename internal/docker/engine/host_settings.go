package engine

import (
	"context"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

var _ recovery.NetworkLister = Daemon{}

// Networks implements recovery.NetworkLister.
func (d Daemon) Networks(ctx context.Context) (map[string]workload.Network, error) {
	list, err := query(ctx, d.Client, "list networks", d.Client.api.NetworkList, client.NetworkListOptions{Filters: make(client.Filters).Add("scope", "swarm")})
	all := map[string]workload.Network{}
	for _, n := range list.Items {
		all[n.ID] = workload.Network{Driver: n.Driver, ConfigFrom: n.ConfigFrom.Network}
	}
	return all, err
}

func hostUses(task swarm.TaskSpec) (u workload.HostUses) {
	for _, n := range task.Networks {
		u.NetworkIDs = append(u.NetworkIDs, n.Target)
	}
	if d := task.LogDriver; d != nil {
		u.LogDriver = d.Name
	}
	if r := task.Resources; r != nil && r.Reservations != nil {
		for _, g := range r.Reservations.GenericResources {
			if counted := g.DiscreteResourceSpec; counted != nil {
				u.GenericResources = append(u.GenericResources, counted.Kind)
			}
		}
	}
	return u
}
