package agent

import (
	"context"
	"errors"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/sys/await"
)

const retiredInterval = time.Second

// isRetired is true for an unreadable journal too.
func (a *Agent) isRetired() bool {
	r, err := dockerd.ReadRetirement(a.initial.StateDir)
	return r != nil || err != nil
}

// idleWhileRetired waits until the retirement is undone. Meanwhile the agent listens on no port and
// runs no schedule. It does not exit, because its unit would start it again. If ctx is done first, it
// returns dockerd.ErrRetired.
func (a *Agent) idleWhileRetired(ctx context.Context) error {
	if !a.isRetired() {
		return nil
	}
	const status = "this manager is retired, and the agent is idle; `swarmdr recover retire` shows the details"
	a.log.Warn(status)
	unit := newSystemd(a.log)
	for a.isRetired() {
		unit.alive(status)
		if await.Sleep(ctx, retiredInterval) != nil {
			return dockerd.ErrRetired
		}
	}
	return nil
}

// stopWhenRetired makes Serve return once this manager is being retired.
func (a *Agent) stopWhenRetired(ctx context.Context) error {
	if err := await.Until(ctx, retiredInterval, func() (bool, error) { return a.isRetired(), nil }); err != nil {
		return ctx.Err()
	}
	a.log.Warn("this manager is being retired, so the agent exits")
	return dockerd.ErrRetired
}

func ignoreRetired(err error) error {
	if errors.Is(err, dockerd.ErrRetired) {
		return nil
	}
	return err
}
