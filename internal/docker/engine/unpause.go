package engine

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/client"
)

const (
	// thawDelay is how much longer a container stays frozen if dockerd is slow or in a deadlock.
	thawDelay = 500 * time.Millisecond
	// unpauseTimeout limits the first attempt, so that a caller that may not thaw the container can soon ask another process.
	unpauseTimeout = 5 * time.Second
)

// Unpause resumes a container. A container that is gone or not paused is not an error.
//
// If the pause has hit the start of a health check, Docker 20.10 waits for that frozen process, and holds locks that the
// end of the pause needs. So after a delay or a failure, Unpause thaws the container's cgroup, if this host has it.
func (c *Client) Unpause(ctx context.Context, id string) error {
	var err error
	wasPaused := false
	done := make(chan struct{})
	go func() {
		defer close(done)
		err = c.unpause(ctx, id, unpauseTimeout, func() error { wasPaused = true; return nil })
	}()
	select {
	case <-done:
		if err == nil && !wasPaused {
			return c.thawLeftover(ctx, id)
		}
		if err == nil {
			return nil
		}
	case <-time.After(thawDelay):
	}
	f := findFreezer(id)
	var thawErr error
	if f != nil {
		thawErr = f.thaw()
	}
	<-done
	switch {
	case err == nil:
		return nil
	case f == nil:
		return c.unpause(ctx, id, callTimeout, doNothing)
	case thawErr != nil:
		return errors.Join(err, thawErr)
	}
	// dockerd may still count the container as paused, and runc refuses to resume one that is not frozen.
	if err := c.unpause(ctx, id, callTimeout, f.freeze); err != nil {
		return errors.Join(err, f.thaw())
	}
	return nil
}

// thawLeftover is for a container that dockerd counts as running. An Unpause that was killed may have frozen it again
// just after dockerd had completed the first attempt.
func (c *Client) thawLeftover(ctx context.Context, id string) error {
	f := findFreezer(id)
	if f == nil || !f.isFrozen() {
		return nil
	}
	// Somebody may have paused it meanwhile, and dockerd cannot resume a container that is already thawed.
	return errors.Join(c.unpause(ctx, id, callTimeout, doNothing), f.thaw())
}

func doNothing() error { return nil }

// unpause calls prepare if the container is paused.
func (c *Client) unpause(ctx context.Context, id string, timeout time.Duration, prepare func() error) error {
	return c.call(ctx, "unpause container "+id, timeout, func(ctx context.Context) error {
		// The request waits for a pause or an unpause that is under way.
		found, err := c.api.ContainerInspect(ctx, id, client.ContainerInspectOptions{})
		if err == nil && found.Container.State != nil && found.Container.State.Paused {
			if err = prepare(); err == nil {
				_, err = c.api.ContainerUnpause(ctx, id, client.ContainerUnpauseOptions{})
			}
		}
		if errdefs.IsNotFound(err) {
			return nil
		}
		return err
	})
}

// freezer is the file that freezes a cgroup, with the values that it takes.
type freezer struct{ path, frozen, thawed string }

// findFreezer returns nil unless this host has a cgroup that is named after the container's full ID.
func findFreezer(id string) *freezer {
	const (
		idLength = 64
		maxDepth = 4
	)
	if len(id) != idLength || strings.Trim(id, "0123456789abcdef") != "" {
		return nil
	}
	root, f := "/sys/fs/cgroup/", freezer{"cgroup.freeze", "1", "0"}
	if _, err := os.Stat(root + "freezer/tasks"); err == nil { // cgroup v1
		root, f = root+"freezer/", freezer{"freezer.state", "FROZEN", "THAWED"}
	}
	for depth := range maxDepth {
		for _, name := range []string{id, "docker-" + id + ".scope"} { // the drivers cgroupfs and systemd
			found, _ := filepath.Glob(root + strings.Repeat("*/", depth) + name + "/" + f.path) // the pattern is valid
			if len(found) > 0 {
				f.path = found[0]
				return &f
			}
		}
	}
	return nil
}

func (f *freezer) isFrozen() bool {
	state, err := os.ReadFile(f.path)
	return err == nil && strings.TrimSpace(string(state)) != f.thawed
}

func (f *freezer) freeze() error { return os.WriteFile(f.path, []byte(f.frozen), 0o600) }

func (f *freezer) thaw() error { return os.WriteFile(f.path, []byte(f.thawed), 0o600) }
