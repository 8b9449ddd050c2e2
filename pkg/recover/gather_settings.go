package recover

import (
	"cmp"
	"context"
	"fmt"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// NetworkLister is an optional interface of a ServiceEditor.
type NetworkLister interface {
	// Networks returns the networks of the swarm by ID.
	Networks(ctx context.Context) (map[string]workload.Network, error)
}

// HostSettings describes a host that takes the place of a node without having its disk.
type HostSettings struct {
	// NodeID is the old node, and Name is the host.
	NodeID string `json:"node_id"`
	Name   string `json:"name"`
	// Needs describes what the services need from the host's own configuration of Docker, which a recovery neither
	// checks nor restores.
	Needs []string `json:"needs,omitempty"`
}

func (e *Evidence) gatherSettings(ctx context.Context, o GatherOptions) {
	if e.services == nil {
		return
	}
	networks, err := e.readNetworks(ctx, o)
	for _, h := range e.mapping() {
		isNew := h.Worker || e.inspectorOf(h, o.daemonOf(h)).newDisk
		if !isNew || h.NodeID == "" {
			continue
		}
		needs := e.services.HostSettings(h.NodeID, networks)
		if err != nil {
			needs = append(needs, fmt.Sprintf("it is not known what the networks need: %v", err))
		}
		e.HostSettings = append(e.HostSettings, HostSettings{h.NodeID, h.String(), needs})
	}
}

func (e *Evidence) readNetworks(ctx context.Context, o GatherOptions) (map[string]workload.Network, error) {
	if e.Serving != nil && e.Rewind == nil {
		if lister, ok := e.servingDaemon(o).(NetworkLister); ok {
			return lister.Networks(ctx)
		}
		return nil, nil
	}
	all := map[string]workload.Network{}
	for _, object := range e.state.OfKind(raftlog.KindNetwork) {
		value, err := object.Value()
		if err != nil {
			return all, err
		}
		if n, ok := value.(*api.Network); ok {
			all[n.ID] = workload.Network{Driver: cmp.Or(n.Spec.DriverConfig, &api.Driver{}).Name, ConfigFrom: n.Spec.GetNetwork()}
		}
	}
	return all, nil
}

// servingDaemon returns the dockerd through which a swarm with a quorum is read.
func (e *Evidence) servingDaemon(o GatherOptions) Daemon {
	if d, ok := find.First(o.Managers, func(d NamedDaemon) bool { return d.Name == e.Serving.Through }); ok {
		return d.Daemon
	}
	return o.Survivor
}
