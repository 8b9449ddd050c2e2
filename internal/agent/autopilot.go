package agent

import (
	"context"
	"errors"

	"github.com/swarmdr/swarmdr/internal/agent/autopilot"
	"github.com/swarmdr/swarmdr/internal/agent/standby"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// setUpAutopilot creates both sides, because the role of this node may change at any time.
func (a *Agent) setUpAutopilot() {
	a.standby = standby.New(standby.Options{
		Config: a.config, Dir: a.Dir, Engine: a.client, Restart: a.stopAndStartEngine, Log: a.Log,
		Key:     func(ctx context.Context) (unlock.Key, error) { return a.Key(ctx, *a.config()) },
		Serving: func() bool { return a.pilot.Serving() },
		Reaches: func() []string { return a.pilot.Reaches() },
	})
	a.pilot = autopilot.New(autopilot.Options{
		Config: a.config, Engine: a.client, Identity: a.identity, Self: a.standby, IsManager: a.standby.IsManager,
		LogBytes: a.logBytes, Changed: a.watcher.wake, Log: a.Log,
	})
}

func (a *Agent) logBytes() int64 {
	if r := a.Newest(); r != nil {
		return r.Local.LogBytes
	}
	return 0
}

// stopAndStartEngine restarts the dockerd of a node without a vote.
func (a *Agent) stopAndStartEngine(ctx context.Context) error {
	return a.withOutage(func(o *engine.Outage) error {
		o.Anyway = true
		return errors.Join(o.Stop(ctx), o.Start(context.WithoutCancel(ctx)))
	})
}
