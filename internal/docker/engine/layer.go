package engine

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/sys/mounts"
)

// Layer is where this process can read the files that a running container has outside its mounts.
//
// Docker's own list of changes is no alternative. For that list, dockerd compares the container with its whole image,
// and continues after the caller has given up.
type Layer struct {
	// Root is the container's root directory. Changes has only the changed files if the storage driver keeps
	// them apart, and is Root otherwise.
	Root, Changes string
	// Mounts are the mount points in the container, without the root.
	Mounts []string
	// Created is when the container was created. A file with an earlier modification time is still as the image has it.
	Created time.Time
}

// Layer fails if the container does not run on this host.
func (c *Client) Layer(ctx context.Context, id string) (Layer, error) {
	var found client.ContainerInspectResult
	err := c.call(ctx, "inspect container "+id, callTimeout, func(ctx context.Context) (err error) {
		found, err = c.api.ContainerInspect(ctx, id, client.ContainerInspectOptions{})
		return err
	})
	if err != nil {
		return Layer{}, err
	}
	state := found.Container.State
	if state == nil || !isInContainer(state.Pid, id) {
		return Layer{}, fmt.Errorf("container %s has no process on this host", id)
	}
	created, err := time.Parse(time.RFC3339Nano, found.Container.Created)
	if err != nil {
		return Layer{}, err
	}
	table, err := os.ReadFile(fmt.Sprintf("/proc/%d/mountinfo", state.Pid))
	if err != nil {
		return Layer{}, err
	}

	root := fmt.Sprintf("/proc/%d/root", state.Pid)
	l := Layer{Root: root, Changes: root, Created: created.Truncate(time.Second)} // docker cp keeps only whole seconds
	for _, m := range mounts.Parse(string(table)) {
		if m.Point != "/" {
			l.Mounts = append(l.Mounts, m.Point)
		} else if dir := upperDir(m); dir != "" {
			l.Changes = dir
		}
	}
	return l, nil
}

// upperDir returns the directory with the changes of an overlay, or "". overlay2 uses a relative path for an image
// with very many layers.
func upperDir(m mounts.Mount) string {
	for option := range strings.SplitSeq(m.Options, ",") {
		if dir, found := strings.CutPrefix(option, "upperdir="); found && filepath.IsAbs(dir) {
			return mounts.Unescape(dir)
		}
	}
	return ""
}
