package compose

import (
	"net/netip"
	"slices"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/docker/spec/unconverted"
)

// predefinedLabel marks networks that swarmkit creates itself
// (manager/allocator/networkallocator).
const predefinedLabel = "com.docker.swarm.predefined"

// attachments exports the networks of a service. Since Docker 17.06 they are in
// its task, before that in the service itself.
func (x *exporter) attachments(s entry, spec *api.ServiceSpec) {
	list := spec.Task.Networks
	if len(list) == 0 {
		list = spec.Networks
	}
	if len(list) == 0 {
		x.note("service %s has no network: docker stack deploy attaches it to the stack's default network", s.name)
		return
	}
	sub := s.open("networks")
	seen := map[string]bool{}
	for _, a := range list {
		key, predefined := x.network(a.Target)
		if seen[key] {
			continue // the rest of it is listed as not exported
		}
		seen[key] = true
		pop(&a.Target)
		at := sub.open(key)
		aliases := pop(&a.Aliases)
		if !predefined {
			aliases = withoutLast(aliases, s.key)
		}
		at.set("aliases", aliases)
		if len(a.DriverAttachmentOpts) > 0 {
			x.requireVersion(13)
			x.mapping(at, "driver_opts", "task/networks/driverAttachmentOpts/*", s.key+"_network_"+key, pop(&a.DriverAttachmentOpts))
		}
	}
}

// withoutLast removes the alias that docker stack deploy adds at the end.
func withoutLast(aliases []string, service string) []string {
	for i := len(aliases) - 1; i >= 0; i-- {
		if aliases[i] == service {
			return slices.Delete(aliases, i, i+1)
		}
	}
	return aliases
}

// network returns the key of a network, given by its ID.
func (x *exporter) network(id string) (key string, predefined bool) {
	i := slices.IndexFunc(x.swarm.Networks, func(n *api.Network) bool { return n.ID == id })
	if i < 0 {
		return x.unknownNetwork(id), false
	}
	n := x.swarm.Networks[i]
	name := n.Spec.Annotations.Name
	labels := n.Spec.Annotations.Labels
	_, predefined = labels[predefinedLabel]
	predefined = predefined || slices.Contains([]string{"host", "bridge", "none"}, name)
	own := x.isOwn(labels) && !predefined && !n.Spec.Ingress
	short := name
	if own {
		short = x.shortName(name)
	}
	key, known := x.networks.keyOf(id, short)
	switch {
	case known:
	case own:
		x.defineNetwork(key, n)
	default:
		external(x.networks.open(key), name)
		if !predefined {
			x.note("network %s must exist: %s", name, x.createNetwork(key, &n.Spec))
		}
	}
	return key, predefined
}

func (x *exporter) unknownNetwork(id string) string {
	key, known := x.networks.keyOf(id, id)
	if !known {
		external(x.networks.open(key), id)
		x.note("network %s is no longer in the swarm", id)
	}
	return key
}

func (x *exporter) defineNetwork(key string, n *api.Network) {
	left := n.Copy()
	spec := &left.Spec
	s := x.networks.open(key)
	if name := pop(&spec.Annotations.Name); !x.isScoped(key, name) {
		s.text("name", name)
	}
	if d := spec.DriverConfig; d != nil {
		s.text("driver", pop(&d.Name))
		x.mapping(s, "driver_opts", networkOptionsPath, "network_"+key, pop(&d.Options))
	}
	s.flag("attachable", pop(&spec.Attachable))
	s.flag("internal", pop(&spec.Internal))
	if spec.IPAM != nil {
		s.nonEmpty("ipam", ipam(spec.IPAM))
	}
	x.mapping(s, "labels", labelsPath, "network_"+key+"_label", x.popLabels(&spec.Annotations.Labels))
	x.omit("network "+n.Spec.Annotations.Name, unconverted.Fields(spec)...)
}

func ipam(o *api.IPAMOptions) section {
	s := newSection()
	if o.Driver != nil {
		s.text("driver", pop(&o.Driver.Name))
	}
	var pools []section
	for _, c := range o.Configs {
		if family(c.Subnet) == c.Family {
			pop(&c.Family)
		}
		if isDefaultGateway(c) {
			pop(&c.Gateway)
		}
		if c.Subnet != "" {
			pool := newSection()
			pool.text("subnet", pop(&c.Subnet))
			pools = append(pools, pool)
		}
	}
	s.items("config", pools)
	return s
}

// isDefaultGateway reports a gateway that Docker chooses again by itself: the first
// address of the subnet.
func isDefaultGateway(c *api.IPAMConfig) bool {
	subnet, badSubnet := netip.ParsePrefix(c.Subnet)
	gateway, badGateway := netip.ParseAddr(c.Gateway)
	return badSubnet == nil && badGateway == nil && gateway == subnet.Masked().Addr().Next()
}

func family(subnet string) api.IPAMConfig_AddressFamily {
	prefix, err := netip.ParsePrefix(subnet)
	switch {
	case err != nil:
		return api.IPAMConfig_UNKNOWN
	case prefix.Addr().Is4():
		return api.IPAMConfig_IPV4
	}
	return api.IPAMConfig_IPV6
}
