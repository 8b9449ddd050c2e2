package compose

import (
	"math/big"
	"strconv"
	"strings"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/docker/spec/unconverted"
)

func (x *exporter) deploy(service entry, c *api.ContainerSpec, spec *api.ServiceSpec) section {
	s := newSection()
	x.mode(s, spec)
	labels := x.popLabels(&spec.Annotations.Labels)
	delete(labels, imageLabel)
	x.mapping(s, "labels", labelsPath, service.key+"_deploy_label", labels)
	update(s, "update_config", spec.Update)
	update(s, "rollback_config", spec.Rollback)
	s.nonEmpty("resources", resources(c, spec.Task.Resources))
	restart(s, spec.Task.Restart)
	if p := spec.Task.Placement; p != nil {
		s.nonEmpty("placement", placement(p))
		if pop(&p.Platforms) != nil {
			x.omit("service "+service.name, "task.placement.platforms")
		}
	}
	if e := spec.Endpoint; e != nil && pop(&e.Mode) == api.ResolutionModeDNSRoundRobin {
		s.text("endpoint_mode", "dnsrr")
	}
	return s
}

// mode exports the mode of a service. Compose has one number for jobs, used both
// for all completions and for the simultaneous ones. Docker 20.10 does not
// support jobs.
func (x *exporter) mode(s section, spec *api.ServiceSpec) {
	switch m := spec.Mode.(type) {
	case *api.ServiceSpec_Replicated:
		s.text("mode", "replicated")
		number(s, "replicas", pop(&m.Replicated.Replicas))
	case *api.ServiceSpec_Global:
		s.text("mode", "global")
		pop(&m.Global)
	case *api.ServiceSpec_ReplicatedJob:
		x.requireVersion(10)
		s.text("mode", "replicated-job")
		total := pop(&m.ReplicatedJob.TotalCompletions)
		number(s, "replicas", total)
		if m.ReplicatedJob.MaxConcurrent == total {
			pop(&m.ReplicatedJob.MaxConcurrent)
		}
	case *api.ServiceSpec_GlobalJob:
		x.requireVersion(10)
		s.text("mode", "global-job")
		pop(&m.GlobalJob)
	}
}

func update(s section, key string, u *api.UpdateConfig) {
	if u == nil {
		return
	}
	sub := s.open(key)
	number(sub, "parallelism", pop(&u.Parallelism))
	if delay := pop(&u.Delay); delay != 0 {
		sub.text("delay", delay.String())
	}
	sub.text("failure_action", strings.ToLower(pop(&u.FailureAction).String()))
	sub.duration("monitor", unconverted.PopDuration(&u.Monitor))
	if ratio := pop(&u.MaxFailureRatio); ratio != 0 {
		sub.add("max_failure_ratio", literal(strconv.FormatFloat(float64(ratio), 'f', -1, 32)))
	}
	sub.text("order", strings.ReplaceAll(strings.ToLower(pop(&u.Order).String()), "_", "-"))
}

func resources(c *api.ContainerSpec, r *api.ResourceRequirements) section {
	s := newSection()
	pids := pop(&c.PidsLimit)
	if r == nil {
		r = &api.ResourceRequirements{}
	}
	if r.Limits != nil || pids != 0 {
		sub := s.open("limits")
		amounts(sub, r.Limits)
		positive(sub, "pids", pids)
	}
	if r.Reservations != nil {
		sub := s.open("reservations")
		amounts(sub, r.Reservations)
		sub.items("generic_resources", discrete(r.Reservations))
	}
	return s
}

func amounts(s section, r *api.Resources) {
	if r == nil {
		return
	}
	if cpus := pop(&r.NanoCPUs); cpus != 0 {
		text := big.NewRat(cpus, 1e9).FloatString(9)
		s.text("cpus", strings.TrimSuffix(strings.TrimRight(text, "0"), "."))
	}
	if memory := pop(&r.MemoryBytes); memory != 0 {
		s.text("memory", strconv.FormatInt(memory, 10))
	}
}

// discrete skips named resources, which Compose does not support.
func discrete(r *api.Resources) []section {
	var items []section
	for _, g := range r.Generic {
		d, ok := g.Resource.(*api.GenericResource_DiscreteResourceSpec)
		if !ok {
			continue
		}
		item := newSection()
		sub := item.open("discrete_resource_spec")
		sub.text("kind", pop(&d.DiscreteResourceSpec.Kind))
		number(sub, "value", pop(&d.DiscreteResourceSpec.Value))
		items = append(items, item)
	}
	return items
}

func restart(s section, r *api.RestartPolicy) {
	if r == nil {
		return
	}
	sub := s.open("restart_policy")
	sub.text("condition", strings.ReplaceAll(strings.ToLower(pop(&r.Condition).String()), "_", "-"))
	sub.duration("delay", unconverted.PopDuration(&r.Delay))
	positive(sub, "max_attempts", pop(&r.MaxAttempts))
	sub.duration("window", unconverted.PopDuration(&r.Window))
}

func placement(p *api.Placement) section {
	s := newSection()
	s.list("constraints", pop(&p.Constraints))
	var preferences []section
	for _, preference := range p.Preferences {
		if over, ok := preference.Preference.(*api.PlacementPreference_Spread); ok {
			item := newSection()
			item.text("spread", pop(&over.Spread.SpreadDescriptor))
			preferences = append(preferences, item)
		}
	}
	s.items("preferences", preferences)
	positive(s, "max_replicas_per_node", pop(&p.MaxReplicas))
	return s
}

func ports(e *api.EndpointSpec) []section {
	var items []section
	for _, p := range e.Ports {
		s := newSection()
		number(s, "target", pop(&p.TargetPort))
		positive(s, "published", pop(&p.PublishedPort))
		s.text("protocol", strings.ToLower(pop(&p.Protocol).String()))
		s.text("mode", strings.ToLower(pop(&p.PublishMode).String()))
		items = append(items, s)
	}
	return items
}
