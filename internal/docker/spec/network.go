package spec

import (
	"net/netip"

	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/client"
	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/docker/spec/unconverted"
)

// Network returns the request that creates a swarm network, and the fields that the API cannot
// express. A spec does not include what dockerd chose, such as a default subnet.
func Network(spec *api.NetworkSpec) (client.NetworkCreateOptions, []string) {
	left := spec.Copy()
	unconverted.Pop(&left.Annotations.Name)
	o := client.NetworkCreateOptions{
		Scope:      "swarm",
		Labels:     unconverted.Pop(&left.Annotations.Labels),
		Internal:   unconverted.Pop(&left.Internal),
		Attachable: unconverted.Pop(&left.Attachable),
		Ingress:    unconverted.Pop(&left.Ingress),
		Driver:     "overlay",
	}
	if d := driver(&left.DriverConfig); d != nil {
		o.Driver = d.Name
		o.Options = d.Options
	}
	if left.Ipv6Enabled {
		o.EnableIPv6 = new(unconverted.Pop(&left.Ipv6Enabled))
	}
	if from, ok := left.ConfigFrom.(*api.NetworkSpec_Network); ok {
		o.ConfigFrom = unconverted.Pop(&from.Network)
	}
	o.IPAM = ipam(left.IPAM)
	return o, unconverted.Fields(left)
}

func ipam(left *api.IPAMOptions) *network.IPAM {
	if left == nil {
		return nil
	}
	i := &network.IPAM{}
	if d := driver(&left.Driver); d != nil {
		i.Driver = d.Name
		i.Options = d.Options
	}
	for _, c := range left.Configs {
		i.Config = append(i.Config, ipamConfig(c))
	}
	return i
}

// ipamConfig skips Reserved, because dockerd does not pass it to swarmkit.
func ipamConfig(c *api.IPAMConfig) network.IPAMConfig {
	family := unconverted.Pop(&c.Family) // implied by the subnet
	subnet := parseAndClear(&c.Subnet, netip.ParsePrefix)
	if !subnet.IsValid() {
		c.Family = family
	}
	return network.IPAMConfig{
		Subnet:  subnet,
		IPRange: parseAndClear(&c.Range, netip.ParsePrefix),
		Gateway: parseAndClear(&c.Gateway, netip.ParseAddr),
	}
}

// parseAndClear parses and clears text. If that fails, it returns zero and text stays.
func parseAndClear[T any](text *string, parse func(string) (T, error)) T {
	v, err := parse(*text)
	if err == nil {
		*text = ""
	}
	return v
}
