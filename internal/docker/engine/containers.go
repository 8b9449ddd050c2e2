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
	list, err := query(ctx, c, "list containers", c.api.ContainerList, client.ContainerListOptions{
		All: true, Filters: client.Filters{}.Add("label", "com.docker.swarm.node.id="+nodeID),
	})
	if err != nil {
		return err
	}
	failed := make([]error, len(list.Items))
	var wg sync.WaitGroup
	for i, item := range list.Items {
		// The labels alone prove nothing: an image that was committed from a task passes them on.
		if slices.Contains(item.Names, "/"+item.Labels["com.docker.swarm.task.name"]) {
			wg.Go(func() { failed[i] = c.removeContainer(ctx, item.ID) })
		}
	}
	wg.Wait()
	return errors.Join(failed...)
}

func (c *Client) removeContainer(ctx context.Context, id string) error {
	stopErr := c.call(ctx, "stop container "+id, stopTimeout, func(ctx context.Context) error {
		_, err := c.api.ContainerStop(ctx, id, client.ContainerStopOptions{})
		return err
	})
	return c.call(ctx, "remove container "+id, changeTimeout, func(ctx context.Context) error {
		_, err := c.api.ContainerRemove(ctx, id, client.ContainerRemoveOptions{Force: true})
		if stopErr == nil || errdefs.IsNotFound(err) {
			return nil
		}
		return err
	})
}
