package engine

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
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

// VolumeNames lists the volumes on dockerd's host.
func (c *Client) VolumeNames(ctx context.Context) (names []string, err error) {
	list, err := query(ctx, c, "list volumes", c.api.VolumeList, client.VolumeListOptions{})
	for _, v := range list.Items {
		names = append(names, v.Name)
	}
	return names, err
}

// CreateVolume creates a volume of the local driver, unless one with that name exists.
func (c *Client) CreateVolume(ctx context.Context, name string, options map[string]string) (*Volume, error) {
	r, err := query(ctx, c, "create volume "+name, c.api.VolumeCreate, client.VolumeCreateOptions{Name: name, Driver: "local", DriverOpts: options})
	return &Volume{r.Volume.Driver, r.Volume.Mountpoint, r.Volume.Options}, err
}

// Container is a container on dockerd's host.
type Container struct {
	ID, Name string
	ImageID  string
	// Created is rounded down to a second.
	Created time.Time
	// ServiceID, its name Service, and Stack are empty unless the container belongs to a task.
	ServiceID, Service, Stack string
	Paused, Stopped           bool
	// Starting means that the container's health check has not passed yet.
	Starting bool
	// Connected means that it has a published port, or a network other than the default bridge.
	Connected bool
	Mounts    []ContainerMount
}

// ContainerMount is a volume or a path that a container has mounted.
type ContainerMount struct {
	// Volume is empty for a bind mount. Path is on the host, and Target is in the container.
	Volume, Path, Target string
	Writable             bool
	// HasPlugin means that the volume has another driver than local.
	HasPlugin bool
}

// Containers lists the running and paused containers on dockerd's host. It needs no manager.
func (c *Client) Containers(ctx context.Context) ([]Container, error) {
	return c.listContainers(ctx, client.ContainerListOptions{})
}

// AllContainers includes the stopped containers.
func (c *Client) AllContainers(ctx context.Context) ([]Container, error) {
	return c.listContainers(ctx, client.ContainerListOptions{All: true})
}

func (c *Client) listContainers(ctx context.Context, o client.ContainerListOptions) (all []Container, err error) {
	list, err := query(ctx, c, "list containers", c.api.ContainerList, o)
	for _, item := range list.Items {
		one := Container{ID: item.ID, Name: item.ID, ImageID: item.ImageID, Paused: item.State == container.StatePaused, Starting: strings.Contains(item.Status, "health: starting")}
		one.Created = time.Unix(item.Created, 0)
		if len(item.Names) > 0 {
			one.Name = strings.TrimPrefix(item.Names[0], "/")
		}
		// An image that was committed from a task passes the labels on.
		if slices.Contains(item.Names, "/"+item.Labels["com.docker.swarm.task.name"]) {
			one.ServiceID = item.Labels["com.docker.swarm.service.id"]
			one.Service = item.Labels["com.docker.swarm.service.name"]
			one.Stack = item.Labels[workload.StackLabel]
		}
		one.Stopped = item.State == container.StateExited || item.State == container.StateCreated || item.State == container.StateDead
		one.Connected = slices.ContainsFunc(item.Ports, func(p container.PortSummary) bool { return p.PublicPort != 0 })
		for name := range cmp.Or(item.NetworkSettings, &container.NetworkSettingsSummary{}).Networks {
			one.Connected = one.Connected || (name != "bridge" && name != "none")
		}
		for _, m := range item.Mounts {
			one.Mounts = append(one.Mounts, ContainerMount{m.Name, m.Source, m.Destination, m.RW, m.Driver != "" && m.Driver != "local"})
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

// ContainerState is the state of a container. It is zero for one that is gone or has exited.
type ContainerState struct {
	// Root is the container's root directory as this process sees it, or empty if it cannot.
	Root string
	// Image is the reference with which the container was created.
	Image string
	// Unhealthy is also true during a pause, and afterwards until a health check passes. Failed means
	// that enough checks have failed for Swarm to replace the task.
	Unhealthy, Failed bool
	// ShortLived means that it is removed when it exits, or that it has no restart policy and has run for less than an hour.
	ShortLived bool
}

// ContainerState inspects a container.
func (c *Client) ContainerState(ctx context.Context, id string) (s ContainerState, err error) {
	err = c.call(ctx, "inspect container "+id, callTimeout, func(ctx context.Context) error {
		found, err := c.api.ContainerInspect(ctx, id, client.ContainerInspectOptions{})
		state := found.Container.State
		config := found.Container.Config
		if errdefs.IsNotFound(err) {
			return nil
		} else if err != nil || state == nil || !state.Running {
			return err
		}
		if config != nil {
			s.Image = config.Image
		}
		if isInContainer(state.Pid, id) {
			s.Root = fmt.Sprintf("/proc/%d/root", state.Pid)
		}
		started, _ := time.Parse(time.RFC3339Nano, state.StartedAt)
		if h := found.Container.HostConfig; h != nil {
			s.ShortLived = h.AutoRemove || (h.RestartPolicy.IsNone() && time.Since(started) < time.Hour)
		}
		if state.Health != nil && config != nil && config.Healthcheck != nil {
			const defaultRetries = 3
			s.Unhealthy = state.Health.Status == container.Unhealthy
			s.Failed = !state.Paused && time.Since(started) > config.Healthcheck.StartPeriod &&
				state.Health.FailingStreak >= cmp.Or(config.Healthcheck.Retries, defaultRetries)
		}
		return nil
	})
	return s, err
}

// isInContainer is false if dockerd's process IDs belong to another host or namespace.
func isInContainer(pid int, containerID string) bool {
	groups, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	return containerID != "" && strings.Contains(string(groups), containerID)
}

// Kill sends SIGKILL to a container.
func (c *Client) Kill(ctx context.Context, id string) error {
	return c.call(ctx, "kill container "+id, callTimeout, func(ctx context.Context) error {
		_, err := c.api.ContainerKill(ctx, id, client.ContainerKillOptions{})
		return err
	})
}
