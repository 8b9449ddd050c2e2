package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/agent/configcheck"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// loadConfig reads and checks the configuration. It saves a copy for the children, so that they
// never see a change that the agent has not accepted.
func (a *Agent) loadConfig(ctx context.Context, o host.Options) (config.Config, error) {
	text, err := textfile.Read(o.ConfigPath())
	if o.UsesDefaultConfig() && errors.Is(err, fs.ErrNotExist) && a.configCopy == "" {
		return config.Default(), nil
	}
	if err != nil {
		return config.Config{}, host.Usagef("read configuration: %w", err)
	}
	var childErr error
	checkRuns := func(c *config.Config, wrong func(field, text string)) {
		childErr = a.checkRuns(ctx, c.Schedules, wrong)
	}
	cfg, err := config.Parse(o.ConfigPath(), text, append(configcheck.Values(), checkRuns)...)
	if err != nil {
		return cfg, host.UsageError{Err: err}
	}
	if a.isEmptied(&cfg) {
		return cfg, host.Usagef("%s sets nothing", o.ConfigPath())
	}
	if childErr != nil {
		return cfg, fmt.Errorf("check the commands of the schedules: %w", childErr)
	}
	if err := durable.MkdirAll(cfg.StateDir); err != nil {
		return cfg, fmt.Errorf("create state directory: %w", err)
	}
	if a.configCopy == "" {
		a.configCopy = filepath.Join(cfg.StateDir, ConfigCopy)
	}
	return cfg, durable.WriteFile(a.configCopy, text, 0o600)
}

const checkRunsTimeout = 30 * time.Second

// checkRuns has a child parse the command lines of the schedules: only the command line
// interface knows the commands and their flags.
func (a *Agent) checkRuns(ctx context.Context, schedules []config.Schedule, wrong func(field, text string)) error {
	if len(schedules) == 0 {
		return nil
	}
	var runs [][]string
	for _, s := range schedules {
		runs = append(runs, s.Run)
	}
	arg, err := json.Marshal(runs)
	if err != nil {
		return err
	}
	answer, _, err := a.program.query(ctx, checkRunsTimeout, TopicRuns, "--runs", string(arg))
	for _, p := range answer.Problems {
		wrong(p.Field, p.Text)
	}
	return err
}

const (
	// dirTimeout is how long to wait for a dockerd that is starting.
	dirTimeout = 30 * time.Second
	// heldDirTimeout applies while a recovery keeps dockerd stopped: dockerd will not start, and the
	// recovery is waiting for this agent.
	heldDirTimeout = 2 * time.Second
)

// findSwarmDir asks dockerd for the swarm directory. If dockerd stays down, it uses the
// directory on disk, because the agent must start to report the outage.
func findSwarmDir(ctx context.Context, h *host.Host) (dir string, err error) {
	timeout := dirTimeout
	if hold, err := dockerd.ReadHold(h.Config.StateDir); hold != nil || err != nil {
		timeout = heldDirTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_ = await.Until(ctx, time.Second, func() (bool, error) {
		dir, err = h.ReportedDir(ctx)
		return err == nil || errors.Is(err, fs.ErrPermission), nil
	})
	if err != nil {
		return h.FallbackDir(err)
	}
	return dir, nil
}
