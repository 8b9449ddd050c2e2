package agent

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/ops/setup"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

func (w *watcher) reload(ctx context.Context) {
	w.sd.reloading()
	w.a.isReloading.Store(true)
	status := w.result.Quorum.Sentence
	if err := w.a.reloadConfig(ctx); err != nil {
		w.a.log.Error("the new configuration was rejected, so the old one stays in effect", "err", err)
		status = "the new configuration was rejected, so the old one stays in effect: " + err.Error()
	}
	w.a.isReloading.Store(false)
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

// restartFields are those that a running agent cannot apply.
var restartFields = []string{"host", "swarm_dir", "state_dir", "agent.listen", "agent.socket", "agent.http", "agent.debug"}

// needRestart returns the changed restartFields.
func needRestart(before, after *config.Config) []string {
	return slices.DeleteFunc(config.ChangedFields(*before, *after), func(field string) bool { return !slices.Contains(restartFields, field) })
}

// isEmptied reports whether a new configuration would end all backups.
func (a *Agent) isEmptied(c *config.Config) bool {
	return a.host() != nil && c.IsDefault() && !a.config().IsDefault()
}

// findUnloaded compares the configuration file with the settings in effect, and returns nil if they agree. The agent never
// loads the file unasked, because it may be half edited.
func (a *Agent) findUnloaded() *health.UnloadedConfig {
	if len(a.reload) > 0 || a.isReloading.Load() { // `systemctl reload` does not wait
		return nil
	}
	path, _ := filepath.Abs(a.host().Options().ConfigPath()) // the agent has read it
	_, err := os.Stat(path)
	isGone := err != nil && a.configCopy != ""
	if !isGone && !textfile.IsRegular(path) { // a pipe cannot be read again
		return nil
	}
	hasUnit := os.Getenv("NOTIFY_SOCKET") != ""
	u := &health.UnloadedConfig{File: path, Command: "systemctl reload swarmdr"}
	if !hasUnit {
		u.Command = fmt.Sprint("kill -HUP ", os.Getpid())
	}
	saved, err := config.Load(path)
	if err != nil {
		return u
	}
	if a.isEmptied(&saved) {
		return u
	}

	fixed := needRestart(&a.initial, &saved)
	reloadable := slices.DeleteFunc(config.ChangedFields(*a.config(), saved), func(field string) bool { return slices.Contains(restartFields, field) })
	u.Fields = slices.Concat(reloadable, fixed)
	switch {
	case len(u.Fields) == 0:
		return nil
	case hasUnit && setup.NeedsOtherSandbox(a.initial, saved): // after a reload, the agent could not write there
		u.Command = "swarmdr setup"
	case len(fixed) > 0 && hasUnit:
		u.Command = "systemctl restart swarmdr"
	case len(fixed) > 0:
		u.Command = ""
	}
	return u
}
