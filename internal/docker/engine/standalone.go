package engine

import (
	"context"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"
)

// Standalone is one run of a container outside the swarm.
type Standalone struct {
	ID        string `json:"id"`
	Name      string `json:"name"`
	StartedAt string `json:"started_at"`
}

// Restartable returns the running containers outside the swarm that have a restart policy. After an error, it
// returns those that it has found so far.
func (c *Client) Restartable(ctx context.Context) (all []Standalone, err error) {
	running, err := c.Containers(ctx)
	if err != nil {
		return nil, err
	}
	for _, one := range running {
		if one.ServiceID != "" {
			continue
		}
		found, err := c.inspectRestartable(ctx, one.ID)
		if err != nil {
			return all, err
		}
		if found != nil {
			all = append(all, Standalone{one.ID, one.Name, found.State.StartedAt})
		}
	}
	return all, nil
}

// inspectRestartable returns nil if the container is gone or has no restart policy.
func (c *Client) inspectRestartable(ctx context.Context, id string) (found *container.InspectResponse, err error) {
	err = c.call(ctx, "inspect the container", callTimeout, func(ctx context.Context) error {
		r, err := c.api.ContainerInspect(ctx, id, client.ContainerInspectOptions{})
		if errdefs.IsNotFound(err) {
			return nil
		}
		if host := r.Container.HostConfig; host != nil && r.Container.State != nil && !host.RestartPolicy.IsNone() {
			found = &r.Container
		}
		return err
	})
	return found, err
}

// StartAgain starts a container that a restart of dockerd has left stopped against its restart policy, and
// reports whether it did.
func (c *Client) StartAgain(ctx context.Context, s Standalone) (started bool, err error) {
	found, err := c.inspectRestartable(ctx, s.ID)
	if err != nil || found == nil {
		return false, err
	}
	state := found.State
	stoppedLater := state.StartedAt != s.StartedAt && state.Error == "" // a failed start sets the error
	finished := found.HostConfig.RestartPolicy.IsOnFailure() && state.ExitCode == 0
	if state.Running || stoppedLater || finished {
		return false, nil
	}
	err = c.call(ctx, "start the container", callTimeout, func(ctx context.Context) error {
		_, err := c.api.ContainerStart(ctx, s.ID, client.ContainerStartOptions{})
		return err
	})
	return err == nil, err
}
