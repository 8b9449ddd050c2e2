package host

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
)

// Outage returns a new Outage, which stops and starts the dockerd of this host.
func (h *Host) Outage() (*dockerd.Outage, error) {
	if _, err := h.StateDir(); err != nil {
		return nil, err
	}
	client, err := h.Engine()
	if err != nil {
		return nil, err
	}
	o := &dockerd.Outage{Client: client, Control: h.control(), StateDir: h.Config.StateDir, Notice: h.options.Notice}
	o.Key = func(ctx context.Context) (string, error) {
		key, err := h.UnlockKey(ctx)
		return key.Reveal(), err
	}
	o.Guard = func(ctx context.Context) error {
		argv, err := h.guardCommand()
		if err != nil {
			return err
		}
		env, err := guardEnv()
		if err != nil {
			return err
		}
		return o.StartGuard(ctx, argv, env)
	}
	return o, nil
}

// Preflight is dockerd.Outage.PreflightRunning. Unlike Outage, it creates no state directory.
func (h *Host) Preflight(ctx context.Context, st engine.Status) error {
	client, err := h.Engine()
	if err != nil {
		return err
	}
	return (&dockerd.Outage{Client: client, Control: h.control()}).PreflightRunning(ctx, st)
}

// RunGuard runs the guard process: see dockerd.Outage.RunGuard.
func (h *Host) RunGuard(ctx context.Context, once bool) error {
	outage, err := h.Outage()
	if err != nil {
		return err
	}
	if err := h.cacheUnlockKey(ctx); err != nil && !once {
		h.Noticef("dockerd can be restarted, but not unlocked: %v", err)
	}
	return outage.RunGuard(ctx, once)
}

func (h *Host) control() dockerd.Control {
	cfg := h.Config
	if len(cfg.Engine.Stop) > 0 {
		return dockerd.Commands{
			StopArgv: cfg.Engine.Stop, StartArgv: cfg.Engine.Start, StopTimeout: time.Duration(cfg.Engine.StopTimeout),
			LockFile: filepath.Join(cfg.StateDir, "engine.lock"),
		}
	}
	return &dockerd.Systemd{Note: filepath.Join(cfg.StateDir, "engine-dependents.json"), Notice: h.options.Notice}
}

// guardCommand returns `swarmdr guard` with the same host and key source. It passes the
// names of key sources, never a key.
func (h *Host) guardCommand() ([]string, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	configFile, err := AbsPath(h.options.ConfigFile)
	if err != nil {
		return nil, err
	}
	keyFile, err := AbsPath(h.UnlockKeyFile())
	if err != nil {
		return nil, err
	}
	argv := []string{self, "guard", "--host", h.DockerHost()}
	for flag, value := range map[string]string{"--config": configFile, "--unlock-key-file": keyFile, "--unlock-key-command": h.options.KeyCommand} {
		if value != "" {
			argv = append(argv, flag, value)
		}
	}
	return argv, nil
}

// AbsPath returns an absolute path, since a systemd unit runs in /.
func AbsPath(file string) (string, error) {
	if file == "" || config.IsCredential(file) {
		return file, nil
	}
	return filepath.Abs(file)
}

// guardEnv returns the variables that a unit needs to read the same configuration, and
// no others: everybody can read the environment of a unit.
func guardEnv() ([]string, error) {
	configFile, err := AbsPath(os.Getenv("SWARMDR_CONFIG"))
	if err != nil {
		return nil, err
	}
	var env []string
	for _, name := range []string{"PATH", "HOME", "CREDENTIALS_DIRECTORY"} {
		if value := os.Getenv(name); value != "" {
			env = append(env, name+"="+value)
		}
	}
	if configFile != "" {
		env = append(env, "SWARMDR_CONFIG="+configFile)
	}
	return env, nil
}
