package engine

import (
	"cmp"
	"context"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// Promote implements recovery.Survivor.
func (d Daemon) Promote(ctx context.Context, id string) error {
	return d.Client.SetRole(ctx, id, string(swarm.NodeRoleManager))
}

// Services implements recovery.Survivor.
func (d Daemon) Services(ctx context.Context) (all []recovery.Service, err error) {
	err = d.Client.call(ctx, "list tasks", callTimeout, func(ctx context.Context) error {
		services, err := d.Client.api.ServiceList(ctx, client.ServiceListOptions{})
		if err != nil {
			return err
		}
		tasks, err := d.Client.api.TaskList(ctx, client.TaskListOptions{
			Filters: make(client.Filters).Add("desired-state", string(swarm.TaskStateRunning)),
		})
		if err != nil {
			return err
		}
		for _, s := range services.Items {
			all = append(all, service(s, tasks.Items))
		}
		return nil
	})
	return all, err
}

// service counts the tasks that should run. A global service has one for each eligible node.
func service(s swarm.Service, tasks []swarm.Task) recovery.Service {
	out := recovery.Service{ID: s.ID, Name: s.Spec.Name, Tasks: map[string]int{}}
	if u := s.UpdateStatus; u != nil {
		out.Updating = u.State == swarm.UpdateStateUpdating || u.State == swarm.UpdateStateRollbackStarted
		if !out.Updating {
			out.Ended = string(u.State)
		}
	}
	p := cmp.Or(s.Spec.TaskTemplate.Placement, &swarm.Placement{})
	out.Bound = len(p.Constraints) > 0 || len(p.Preferences) > 0 || p.MaxReplicas > 0 || len(workloadService(s).LocalData()) > 0
	for _, t := range tasks {
		if t.ServiceID != s.ID {
			continue
		}
		if s.Spec.Mode.Global != nil {
			out.Desired++
		}
		if t.Status.State == swarm.TaskStateRunning {
			out.Tasks[t.NodeID]++
		}
	}
	if r := s.Spec.Mode.Replicated; r != nil && r.Replicas != nil {
		out.Replicated, out.Desired = true, int(*r.Replicas)
	}
	return out
}

// ForceUpdate implements recovery.Survivor. It replaces healthy tasks, so the service's own update settings apply.
func (d Daemon) ForceUpdate(ctx context.Context, id string) error {
	return d.Client.updateService(ctx, id, func(s *workload.Service) bool {
		s.Restarts++
		_, held := s.Hold()
		return held
	})
}
