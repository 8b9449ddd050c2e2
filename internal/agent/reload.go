package agent

import (
	"context"

	"github.com/swarmdr/swarmdr/internal/config"
)

func (w *watcher) reload(ctx context.Context) {
	w.sd.reloading()
	status := w.result.Quorum.Sentence
	if err := w.a.reloadConfig(ctx); err != nil {
		w.a.log.Error("the new configuration was rejected, so the old one stays in effect", "err", err)
		status = "the new configuration was rejected, so the old one stays in effect: " + err.Error()
	}
	w.publish()
	w.sd.alive(status)
}

func (a *Agent) reloadConfig(ctx context.Context) error {
	c, err := a.loadConfig(ctx, a.host().Options())
	if err != nil {
		return err
	}
	all, err := schedulesOf(c)
	if err != nil {
		return err
	}
	for _, field := range needRestart(a.config(), &c) {
		a.log.Warn("a change needs a restart of the agent", "field", field)
	}
	a.shipping.reload(&a.current.Swap(a.host().WithConfig(c)).Config, &c)
	a.gaps.Clear()
	a.runner.Set(all)
	a.notifier.reload()
	a.store.wake()
	a.kit.wake()
	a.log.Info("the configuration was reloaded")
	return nil
}

// needRestart returns the changed fields that a running agent cannot apply.
func needRestart(before, after *config.Config) []string {
	var fields []string
	for _, one := range []struct {
		field   string
		changed bool
	}{
		{"host", before.Host != after.Host},
		{"swarm_dir", before.SwarmDir != after.SwarmDir},
		{"state_dir", before.StateDir != after.StateDir},
		{"agent.listen", before.Agent.Listen != after.Agent.Listen},
		{"agent.socket", before.Agent.Socket != after.Agent.Socket},
		{"agent.http", before.Agent.HTTP != after.Agent.HTTP},
		{"agent.debug", before.Agent.Debug != after.Agent.Debug},
	} {
		if one.changed {
			fields = append(fields, one.field)
		}
	}
	return fields
}
