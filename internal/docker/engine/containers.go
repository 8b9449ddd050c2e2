package engine

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/client"
)

// stopTimeout caps the grace period of a container.
const stopTimeout = 2 * time.Minute

// RemoveTaskContainers stops and removes the containers of the tasks that ran here under a node ID,
// and keeps all their volumes. When dockerd leaves a swarm, it removes them only if its node is still
// running, and a removed node has stopped (moby daemon/cluster/swarm.go, Leave).
//
// It fails only if a container may still be running.
func (c *Client) RemoveTaskContainers(ctx context.Context, nodeID string) error {
	ofNode := client.ContainerListOptions{All: true, Filters: client.Filters{}.Add("label", "com.docker.swarm.node.id="+nodeID)}
	return c.forEachTask(ctx, ofNode, c.removeContainer)
}

// stopLeftTasks stops the containers of tasks that still run on a dockerd which is in no swarm. After a join, they
// would share their volumes with the new tasks.
func (c *Client) stopLeftTasks(ctx context.Context) error {
	st, err := c.Status(ctx)
	if err != nil || st.State != StateInactive {
		return err
	}
	running := client.ContainerListOptions{Filters: client.Filters{}.Add("label", "com.docker.swarm.node.id")}
	return c.forEachTask(ctx, running, c.stopContainer)
}

// forEachTask calls do concurrently with the ID of each listed container that a swarm has created.
func (c *Client) forEachTask(ctx context.Context, o client.ContainerListOptions, do func(context.Context, string) error) error {
	list, err := query(ctx, c, "list containers", c.api.ContainerList, o)
	if err != nil {
		return err
	}
	failed := make([]error, len(list.Items))
	var wg sync.WaitGroup
	for i, item := range list.Items {
		// The labels alone prove nothing: an image that was committed from a task passes them on.
		if slices.Contains(item.Names, "/"+item.Labels["com.docker.swarm.task.name"]) {
			wg.Go(func() { failed[i] = do(ctx, item.ID) })
		}
	}
	wg.Wait()
	return errors.Join(failed...)
}

func (c *Client) stopContainer(ctx context.Context, id string) error {
	return c.call(ctx, "stop container "+id, stopTimeout, func(ctx context.Context) error {
		_, err := c.api.ContainerStop(ctx, id, client.ContainerStopOptions{})
		if errdefs.IsNotFound(err) {
			return nil
		}
		return err
	})
}

func (c *Client) removeContainer(ctx context.Context, id string) error {
	stopErr := c.stopContainer(ctx, id)
	return c.call(ctx, "remove container "+id, changeTimeout, func(ctx context.Context) error {
		_, err := c.api.ContainerRemove(ctx, id, client.ContainerRemoveOptions{Force: true})
		if stopErr == nil || errdefs.IsNotFound(err) {
			return nil
		}
		return err
	})
}
