package spec

import (
	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/docker/spec/unconverted"
)

func task(left *api.ServiceSpec, c *api.ContainerSpec) swarm.TaskSpec {
	t := &left.Task
	networks := &t.Networks
	if len(*networks) == 0 {
		networks = &left.Networks // their location until 17.06, which dockerd still reads
	}
	return swarm.TaskSpec{
		Resources:     resources(t.Resources, c),
		RestartPolicy: restart(t.Restart),
		Placement:     placement(t.Placement),
		LogDriver:     driver(&t.LogDriver),
		Networks:      attachments(*networks),
		ForceUpdate:   unconverted.Pop(&t.ForceUpdate),
		Runtime:       swarm.RuntimeContainer,
		ContainerSpec: containerSpec(c),
	}
}

func attachments(left []*api.NetworkAttachmentConfig) []swarm.NetworkAttachmentConfig {
	var all []swarm.NetworkAttachmentConfig
	for _, n := range left {
		all = append(all, swarm.NetworkAttachmentConfig{
			Target:     unconverted.Pop(&n.Target),
			Aliases:    unconverted.Pop(&n.Aliases),
			DriverOpts: unconverted.Pop(&n.DriverAttachmentOpts),
		})
	}
	return all
}

// resources includes the process limit, which swarmkit keeps in the container.
func resources(left *api.ResourceRequirements, c *api.ContainerSpec) *swarm.ResourceRequirements {
	if left == nil && c.PidsLimit == 0 {
		return nil
	}
	r := &swarm.ResourceRequirements{}
	if c.PidsLimit != 0 {
		r.Limits = &swarm.Limit{Pids: unconverted.Pop(&c.PidsLimit)}
	}
	if left == nil {
		return r
	}
	if l := left.Limits; l != nil {
		if r.Limits == nil {
			r.Limits = &swarm.Limit{}
		}
		r.Limits.NanoCPUs, r.Limits.MemoryBytes = unconverted.Pop(&l.NanoCPUs), unconverted.Pop(&l.MemoryBytes)
	}
	if l := left.Reservations; l != nil {
		r.Reservations = &swarm.Resources{
			NanoCPUs: unconverted.Pop(&l.NanoCPUs), MemoryBytes: unconverted.Pop(&l.MemoryBytes),
			GenericResources: generic(unconverted.Pop(&l.Generic)),
		}
	}
	if v := unconverted.Pop(&left.SwapBytes); v != nil {
		r.SwapBytes = &v.Value
	}
	if v := unconverted.Pop(&left.MemorySwappiness); v != nil {
		r.MemorySwappiness = &v.Value
	}
	return r
}

func generic(list []*api.GenericResource) []swarm.GenericResource {
	var all []swarm.GenericResource
	for _, g := range list {
		switch r := g.Resource.(type) {
		case *api.GenericResource_DiscreteResourceSpec:
			all = append(all, swarm.GenericResource{DiscreteResourceSpec: &swarm.DiscreteGenericResource{
				Kind: r.DiscreteResourceSpec.Kind, Value: r.DiscreteResourceSpec.Value,
			}})
		case *api.GenericResource_NamedResourceSpec:
			all = append(all, swarm.GenericResource{NamedResourceSpec: &swarm.NamedGenericResource{
				Kind: r.NamedResourceSpec.Kind, Value: r.NamedResourceSpec.Value,
			}})
		}
	}
	return all
}

func restart(left *api.RestartPolicy) *swarm.RestartPolicy {
	if left == nil {
		return nil
	}
	return &swarm.RestartPolicy{
		Condition: enum(&left.Condition, map[api.RestartPolicy_RestartCondition]swarm.RestartPolicyCondition{
			api.RestartOnNone:    swarm.RestartPolicyConditionNone,
			api.RestartOnFailure: swarm.RestartPolicyConditionOnFailure,
			api.RestartOnAny:     swarm.RestartPolicyConditionAny,
		}),
		Delay:       unconverted.PopDuration(&left.Delay),
		Window:      unconverted.PopDuration(&left.Window),
		MaxAttempts: new(unconverted.Pop(&left.MaxAttempts)),
	}
}

func placement(left *api.Placement) *swarm.Placement {
	if left == nil {
		return nil
	}
	p := &swarm.Placement{
		Constraints: unconverted.Pop(&left.Constraints),
		MaxReplicas: unconverted.Pop(&left.MaxReplicas),
	}
	for _, pref := range left.Preferences {
		if s, ok := pref.Preference.(*api.PlacementPreference_Spread); ok {
			p.Preferences = append(p.Preferences, swarm.PlacementPreference{
				Spread: &swarm.SpreadOver{SpreadDescriptor: unconverted.Pop(&s.Spread.SpreadDescriptor)},
			})
		}
	}
	for _, on := range left.Platforms {
		p.Platforms = append(p.Platforms, swarm.Platform{
			Architecture: unconverted.Pop(&on.Architecture), OS: unconverted.Pop(&on.OS),
		})
	}
	return p
}
