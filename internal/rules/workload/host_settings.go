package workload

import (
	"path"
	"slices"
	"strings"

	"github.com/moby/swarmkit/v2/api"
)

// HostUses are the parts of a spec, apart from mounts and constraints, that may depend on the settings of a host.
type HostUses struct {
	NetworkIDs       []string
	LogDriver        string
	GenericResources []string
}

func decodeHostUses(spec *api.ServiceSpec) (u HostUses) {
	for _, n := range spec.Task.Networks {
		u.NetworkIDs = append(u.NetworkIDs, n.Target)
	}
	if d := spec.Task.LogDriver; d != nil {
		u.LogDriver = d.Name
	}
	if r := spec.Task.Resources; r != nil && r.Reservations != nil {
		for _, g := range r.Reservations.Generic {
			if counted := g.GetDiscreteResourceSpec(); counted != nil {
				u.GenericResources = append(u.GenericResources, counted.Kind)
			}
		}
	}
	return u
}

var (
	builtInLogDrivers     = []string{"", "none", "local", "json-file", "syslog", "journald", "gelf", "fluentd", "awslogs", "splunk", "etwlogs", "gcplogs", "logentries"}
	builtInNetworkDrivers = []string{"", "overlay", "bridge", "host", "null", "macvlan", "ipvlan"}
)

// Network is a network of the swarm. ConfigFrom names the config-only network that each host must have for it.
type Network struct{ Driver, ConfigFrom string }

// HostSettings returns what the services that may run on a node need from that host's own configuration of Docker,
// which is not part of the swarm's state. networks are by ID.
func (m *Model) HostSettings(nodeID string, networks map[string]Network) (all []string) {
	for _, s := range m.services {
		needs := s.hostSettings(networks)
		for _, d := range s.data {
			if share := m.ShareOf(s.Service, d); path.IsAbs(share) {
				needs = withRule(needs, "the share that was mounted at "+share)
			}
		}
		if len(needs) > 0 && m.MayRun(s.Service, nodeID) {
			all = append(all, "service "+s.Name+" needs "+strings.Join(needs, ", and "))
		}
	}
	return all
}

func (s *service) hostSettings(networks map[string]Network) (needs []string) {
	for _, c := range s.Constraints {
		if c = strings.TrimSpace(c); strings.HasPrefix(strings.ToLower(c), "engine.labels.") && strings.Contains(c, "==") {
			needs = append(needs, "a label in daemon.json for "+c)
		}
	}
	for _, id := range s.Uses.NetworkIDs {
		n := networks[id]
		if n.ConfigFrom != "" {
			needs = append(needs, "the config-only network "+n.ConfigFrom)
		}
		if !slices.Contains(builtInNetworkDrivers, n.Driver) {
			needs = append(needs, "the network plugin "+n.Driver)
		}
	}
	for _, mount := range s.Mounts {
		if mount.Driver != "" && mount.Driver != "local" {
			needs = append(needs, "the volume plugin "+mount.Driver)
		}
	}
	if !slices.Contains(builtInLogDrivers, s.Uses.LogDriver) {
		needs = append(needs, "the logging plugin "+s.Uses.LogDriver)
	}
	for _, kind := range s.Uses.GenericResources {
		needs = append(needs, "the generic resource "+kind+" in daemon.json")
	}
	slices.Sort(needs)
	return slices.Compact(needs)
}
