package agent

import (
	"context"
	"errors"

	"github.com/swarmdr/swarmdr/internal/agent/autopilot"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
)

func (a *Agent) setUpAutopilot() {
	a.spare = autopilot.NewSpare(autopilot.SpareOptions{
		Config: a.config, Dir: a.dir, Engine: a.client, Restart: a.stopAndStartEngine, Log: a.log,
		Key:     a.unlockKey,
		Serving: func() bool { return a.pilot.Serving() },
		Reaches: func() []string { return a.pilot.Reaches() },
	})
	a.pilot = autopilot.NewPilot(autopilot.PilotOptions{
		Config: a.pilotConfig, Engine: a.client, Manager: engine.Daemon{Client: a.client}, Network: autopilot.NewNetwork(a.identity),
		Self: a.spare, Sizes: a.raftSizes, Changed: a.watcher.wake, Log: a.log,
	})
}

// pilotConfig lets the autopilot of a replaced host only advise. The real swarm's autopilot can still invite the host.
func (a *Agent) pilotConfig() *config.Config {
	if !a.sentry.isReplaced() {
		return a.config()
	}
	c := *a.config()
	c.Autopilot.Mode = config.Default().Autopilot.Mode
	return &c
}

func (a *Agent) raftSizes() (log, snapshot int64) {
	if r := a.Newest(); r != nil {
		return r.Local.LogBytes, r.Quorum.SnapshotBytes
	}
	return 0, 0
}

// stopAndStartEngine restarts the dockerd of a node without a vote.
func (a *Agent) stopAndStartEngine(ctx context.Context) error {
	return a.withOutage(func(o *dockerd.Outage) error {
		o.SkipQuorumCheck = true
		err := o.Stop(ctx)
		if errors.Is(err, dockerd.ErrNoRestart) {
			return err
		}
		return errors.Join(err, o.Start(context.WithoutCancel(ctx)))
	})
}
