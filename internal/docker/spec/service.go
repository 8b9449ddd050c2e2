package spec

import (
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/docker/spec/unconverted"
)

// ServiceRequest creates a service.
type ServiceRequest struct {
	Spec swarm.ServiceSpec
	// RegistryAuth is what the header X-Registry-Auth carried, a credential.
	RegistryAuth string
	// Unsupported lists the fields that the API cannot express.
	Unsupported []string
}

// Service returns the request that creates a service, or ErrNotContainer.
func Service(spec *api.ServiceSpec) (ServiceRequest, error) {
	left := spec.Copy()
	c, ok := left.Task.Runtime.(*api.TaskSpec_Container)
	if !ok || c.Container == nil {
		return ServiceRequest{}, ErrNotContainer
	}
	r := ServiceRequest{Spec: swarm.ServiceSpec{
		Annotations:    annotations(&left.Annotations),
		TaskTemplate:   task(left, c.Container),
		Mode:           mode(left),
		UpdateConfig:   update(left.Update),
		RollbackConfig: update(left.Rollback),
		EndpointSpec:   endpoint(left.Endpoint),
	}}
	if c.Container.PullOptions != nil {
		r.RegistryAuth = unconverted.Pop(&c.Container.PullOptions.RegistryAuth)
	}
	r.Unsupported = unconverted.Fields(left)
	return r, nil
}

// mode clears the whole oneof, which would count as unconverted even if empty.
func mode(left *api.ServiceSpec) swarm.ServiceMode {
	switch m := unconverted.Pop(&left.Mode).(type) {
	case *api.ServiceSpec_Global:
		return swarm.ServiceMode{Global: &swarm.GlobalService{}}
	case *api.ServiceSpec_GlobalJob:
		return swarm.ServiceMode{GlobalJob: &swarm.GlobalJob{}}
	case *api.ServiceSpec_Replicated:
		return swarm.ServiceMode{Replicated: &swarm.ReplicatedService{Replicas: &m.Replicated.Replicas}}
	case *api.ServiceSpec_ReplicatedJob:
		return swarm.ServiceMode{ReplicatedJob: &swarm.ReplicatedJob{
			MaxConcurrent: &m.ReplicatedJob.MaxConcurrent, TotalCompletions: &m.ReplicatedJob.TotalCompletions,
		}}
	}
	return swarm.ServiceMode{}
}

func update(left *api.UpdateConfig) *swarm.UpdateConfig {
	if left == nil {
		return nil
	}
	return &swarm.UpdateConfig{
		Monitor:         orZero(unconverted.PopDuration(&left.Monitor)),
		Parallelism:     unconverted.Pop(&left.Parallelism),
		Delay:           unconverted.Pop(&left.Delay),
		MaxFailureRatio: unconverted.Pop(&left.MaxFailureRatio),
		FailureAction: enum(&left.FailureAction, map[api.UpdateConfig_FailureAction]swarm.FailureAction{
			api.UpdateConfig_PAUSE:    swarm.UpdateFailureActionPause,
			api.UpdateConfig_CONTINUE: swarm.UpdateFailureActionContinue,
			api.UpdateConfig_ROLLBACK: swarm.UpdateFailureActionRollback,
		}),
		Order: enum(&left.Order, map[api.UpdateConfig_UpdateOrder]swarm.UpdateOrder{
			api.UpdateConfig_STOP_FIRST:  swarm.UpdateOrderStopFirst,
			api.UpdateConfig_START_FIRST: swarm.UpdateOrderStartFirst,
		}),
	}
}

func endpoint(left *api.EndpointSpec) *swarm.EndpointSpec {
	if left == nil {
		return nil
	}
	e := &swarm.EndpointSpec{Mode: enum(&left.Mode, map[api.EndpointSpec_ResolutionMode]swarm.ResolutionMode{
		api.ResolutionModeVirtualIP:     swarm.ResolutionModeVIP,
		api.ResolutionModeDNSRoundRobin: swarm.ResolutionModeDNSRR,
	})}
	for _, p := range left.Ports {
		e.Ports = append(e.Ports, port(p))
	}
	return e
}

func port(p *api.PortConfig) swarm.PortConfig {
	return swarm.PortConfig{
		Name:          unconverted.Pop(&p.Name),
		TargetPort:    unconverted.Pop(&p.TargetPort),
		PublishedPort: unconverted.Pop(&p.PublishedPort),
		Protocol: enum(&p.Protocol, map[api.PortConfig_Protocol]network.IPProtocol{
			api.ProtocolTCP: network.TCP, api.ProtocolUDP: network.UDP, api.ProtocolSCTP: network.SCTP,
		}),
		PublishMode: enum(&p.PublishMode, map[api.PortConfig_PublishMode]swarm.PortConfigPublishMode{
			api.PublishModeIngress: swarm.PortConfigPublishModeIngress,
			api.PublishModeHost:    swarm.PortConfigPublishModeHost,
		}),
	}
}
