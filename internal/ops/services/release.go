package services

import (
	"context"
	"errors"
	"slices"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// Release is recovery.Release through this host's dockerd. o.On may have host names, and o.Self is
// ignored. It returns a host.UsageError for an unknown service or node.
func Release(ctx context.Context, h *host.Host, service string, o recovery.ReleaseOptions) error {
	client, err := h.Engine()
	if err != nil {
		return err
	}
	swarm, err := client.Workloads(ctx)
	if err != nil {
		return err
	}
	found := slices.IndexFunc(swarm.Services, func(s workload.Service) bool { return s.Name == service || s.ID == service })
	if found < 0 {
		return unknownService(service, swarm.Services)
	}
	if failures := workload.New(swarm).FailuresOn(swarm.Services[found].Name, ""); failures.Repeated {
		o.Probation = failures.Probation
	}
	o.On = slices.Clone(o.On)
	for i, name := range o.On {
		if o.On[i], err = findNode(swarm.Nodes, name); err != nil {
			return err
		}
	}
	status, err := client.Status(ctx)
	if err != nil {
		return err
	}
	o.Self = status.NodeID
	err = recovery.Release(ctx, engine.Daemon{Client: client}, service, o)
	if err != nil && !errors.Is(err, recovery.ErrServicesDown) {
		return err
	}
	return errors.Join(err, acceptReleased(ctx, client, swarm, swarm.Services[found].Name, o.Force))
}

// acceptReleased records that the operator has confirmed the data that a service was held for.
func acceptReleased(ctx context.Context, client *engine.Client, swarm workload.Swarm, service string, isForced bool) error {
	isReleased := func(note workload.OpenMount) bool { return note.Service == service && (note.Awaited || isForced) }
	if !slices.ContainsFunc(swarm.Policy.Runs.OpenMounts, isReleased) {
		return nil
	}
	_, err := client.EditPolicy(ctx, func(p *workload.Policy) error {
		p.Runs.AcceptMounts(isReleased)
		return nil
	})
	return err
}
