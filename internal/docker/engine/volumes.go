package engine

import (
	"context"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"
)

// Volume is a volume on dockerd's host.
type Volume struct {
	Driver, Mountpoint string
	// Options may contain a password.
	Options map[string]string
}

// Volume returns nil if the host has no volume with that name.
func (c *Client) Volume(ctx context.Context, name string) (v *Volume, err error) {
	err = c.call(ctx, "inspect volume "+name, callTimeout, func(ctx context.Context) error {
		r, err := c.api.VolumeInspect(ctx, name, client.VolumeInspectOptions{})
		if err == nil {
			v = &Volume{r.Volume.Driver, r.Volume.Mountpoint, r.Volume.Options}
		} else if errdefs.IsNotFound(err) {
			return nil
		}
		return err
	})
	return v, err
}

// CreateVolume creates a volume of the local driver, unless one with that name exists.
func (c *Client) CreateVolume(ctx context.Context, name string, options map[string]string) (*Volume, error) {
	r, err := query(ctx, c, "create volume "+name, c.api.VolumeCreate, client.VolumeCreateOptions{Name: name, Driver: "local", DriverOpts: options})
	return &Volume{r.Volume.Driver, r.Volume.Mountpoint, r.Volume.Options}, err
}

// Container is a container that is running or paused.
type Container struct {
	ID, Name string
	// ServiceID is empty unless the container belongs to a task.
	ServiceID string
	Paused    bool
	// Starting means that the container's health check has not passed yet.
	Starting bool
	// Sources are the names of its volumes, and the host paths of all its mounts.
	Sources []string
}

// Containers lists the containers on dockerd's host. It needs no manager.
func (c *Client) Containers(ctx context.Context) (all []Container, err error) {
	list, err := query(ctx, c, "list containers", c.api.ContainerList, client.ContainerListOptions{})
	for _, item := range list.Items {
		one := Container{ID: item.ID, Name: item.ID, Paused: item.State == container.StatePaused, Starting: strings.Contains(item.Status, "health: starting")}
		if len(item.Names) > 0 {
			one.Name = strings.TrimPrefix(item.Names[0], "/")
		}
		// An image that was committed from a task passes the labels on.
		if slices.Contains(item.Names, "/"+item.Labels["com.docker.swarm.task.name"]) {
			one.ServiceID = item.Labels["com.docker.swarm.service.id"]
		}
		for _, m := range item.Mounts {
			one.Sources = append(one.Sources, m.Name, m.Source)
		}
		all = append(all, one)
	}
	return all, err
}

// Pause freezes the processes of a container.
func (c *Client) Pause(ctx context.Context, id string) error {
	return c.call(ctx, "pause container "+id, callTimeout, func(ctx context.Context) error {
		_, err := c.api.ContainerPause(ctx, id, client.ContainerPauseOptions{})
		return err
	})
}

// Unpause resumes a container. A container that is gone or not paused is not an error.
func (c *Client) Unpause(ctx context.Context, id string) error {
	return c.call(ctx, "unpause container "+id, callTimeout, func(ctx context.Context) error {
		// The request waits for a pause that is under way.
		found, err := c.api.ContainerInspect(ctx, id, client.ContainerInspectOptions{})
		if err == nil && found.Container.State != nil && found.Container.State.Paused {
			_, err = c.api.ContainerUnpause(ctx, id, client.ContainerUnpauseOptions{})
		}
		if errdefs.IsNotFound(err) {
			return nil
		}
		return err
	})
}
