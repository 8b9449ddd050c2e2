package engine

import (
	"context"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"
)

// Standalone is one run of a container outside the swarm.
type Standalone struct {
	ID        string       `json:"id"`
	Name      string       `json:"name"`
	StartedAt string       `json:"started_at"`
	Networks  []Attachment `json:"networks,omitempty"`
}

// Standalones returns the running containers outside the swarm that have a restart policy. With withNetworks it
// adds their networks, and the other containers that have any. After an error, it returns those that it has found so far.
func (c *Client) Standalones(ctx context.Context, withNetworks bool) (all []Standalone, err error) {
	running, err := c.Containers(ctx)
	if err != nil {
		return nil, err
	}
	for _, one := range running {
		if one.ServiceID != "" {
			continue
		}
		found, err := c.inspectStandalone(ctx, one.ID)
		if err != nil {
			return all, err
		}
		if found == nil {
			continue
		}
		s := Standalone{ID: one.ID, Name: one.Name, StartedAt: found.State.StartedAt}
		if withNetworks {
			s.Networks = attachmentsOf(found)
		}
		if len(s.Networks) > 0 || !found.HostConfig.RestartPolicy.IsNone() {
			all = append(all, s)
		}
	}
	return all, nil
}

// inspectStandalone returns nil if the container is gone.
func (c *Client) inspectStandalone(ctx context.Context, id string) (found *container.InspectResponse, err error) {
	err = c.call(ctx, "inspect the container", callTimeout, func(ctx context.Context) error {
		r, err := c.api.ContainerInspect(ctx, id, client.ContainerInspectOptions{})
		if errdefs.IsNotFound(err) {
			return nil
		}
		if r.Container.HostConfig != nil && r.Container.State != nil {
			found = &r.Container
		}
		return err
	})
	return found, err
}

// StartAgain starts a container that a restart of dockerd has left stopped against its restart policy, and
// reports whether it did.
func (c *Client) StartAgain(ctx context.Context, s Standalone) (started bool, err error) {
	found, err := c.inspectStandalone(ctx, s.ID)
	if err != nil || found == nil || found.HostConfig.RestartPolicy.IsNone() {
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
