package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/agent"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// loadAndCopy reads and checks the configuration and saves a copy for the children, so that
// they never see a change that the agent has not accepted.
func (o *agentOptions) loadAndCopy() (config.Config, error) {
	before, err := textfile.Read(o.ConfigPath())
	if o.IsDefault() && errors.Is(err, fs.ErrNotExist) {
		return config.Default(), nil
	}
	if err != nil {
		return config.Config{}, host.UsageError{Err: fmt.Errorf("read configuration: %w", err)}
	}
	cfg, err := config.Load(o.ConfigPath(), configChecks()...)
	if err != nil {
		return cfg, host.UsageError{Err: err}
	}
	if after, err := textfile.Read(o.ConfigPath()); err != nil || !bytes.Equal(before, after) {
		return cfg, usagef("%s changes while it is read", o.ConfigPath())
	}
	if err := durable.MkdirAll(cfg.StateDir); err != nil {
		return cfg, fmt.Errorf("create state directory: %w", err)
	}
	if o.copy == "" {
		o.copy = filepath.Join(cfg.StateDir, agent.ConfigCopy)
	}
	return cfg, durable.WriteFile(o.copy, before, 0o600)
}

// childEnv returns the environment without systemd's variables for the agent.
func (o *agentOptions) childEnv(host string) []string {
	env := []string{"DOCKER_HOST=" + host}
	if o.copy != "" {
		env = append(env, "SWARMDR_CONFIG="+o.copy)
	}
	for _, entry := range os.Environ() {
		name, _, _ := strings.Cut(entry, "=")
		switch name {
		case "NOTIFY_SOCKET", "WATCHDOG_PID", "WATCHDOG_USEC", "SWARMDR_CONFIG", "DOCKER_HOST":
		default:
			env = append(env, entry)
		}
	}
	return env
}

const (
	// dirLimit is how long to wait for a starting engine.
	dirLimit = 30 * time.Second
	// heldLimit is enough for a running engine to answer.
	heldLimit = 2 * time.Second
	dirPause  = time.Second
)

// agentDir returns the swarm directory. If the engine stays down, it uses the one on disk:
// the agent must start to report the outage.
func agentDir(ctx context.Context, cfg config.Config, dockerHost string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, startLimit(cfg))
	defer cancel()
	for {
		dir, err := host.ReportedDir(ctx, cfg, dockerHost)
		if err == nil {
			return dir, nil
		}
		if await.Sleep(ctx, dirPause) != nil {
			return host.FallbackDir(dockerHost, err)
		}
	}
}

// startLimit is short if a recovery holds the engine: nobody will start it, and the
// recovery is waiting for this agent.
func startLimit(cfg config.Config) time.Duration {
	if h, err := dockerd.ReadHold(cfg.StateDir); h != nil || err != nil {
		return heldLimit
	}
	return dirLimit
}

// recallEngine waits for any run that has stopped the engine, then starts the engine if
// that run did not.
func recallEngine(ctx context.Context, s *terminal.Streams, cfg config.Config, host string) (bool, error) {
	outage, err := newOutage(s, cfg, host, &keyOptions{}, "")
	if err != nil {
		return false, err
	}
	defer outage.Client.Close()
	return outage.RestartAfterCrash(ctx, true)
}
