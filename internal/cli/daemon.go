package cli

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// newOutage returns how to stop and start this manager's daemon.
func newOutage(s *terminal.Streams, cfg config.Config, dockerHost string, keys *keyOptions, configFile string) (*engine.Outage, error) {
	if _, err := host.StateDir(cfg); err != nil {
		return nil, err
	}
	client, err := engine.Connect(dockerHost, engine.Options{})
	if err != nil {
		return nil, err
	}
	o := &engine.Outage{Client: client, Control: newControl(s, cfg), StateDir: cfg.StateDir}
	o.Key = func(ctx context.Context) (string, error) {
		key, err := keys.Read(ctx, cfg)
		return key.Reveal(), err
	}
	o.Guard = func(ctx context.Context) error {
		argv, err := guardCommand(dockerHost, keys, cfg, configFile)
		if err != nil {
			return err
		}
		if systemd, ok := o.Control.(*engine.Systemd); ok {
			return startGuardUnit(ctx, s, systemd, argv)
		}
		return startDetached(argv, filepath.Join(cfg.StateDir, "guard.log"))
	}
	return o, nil
}

// startGuardUnit gives the guard the environment and the directory of this process: the
// unlock key command may need them. The environment goes through a file in memory.
func startGuardUnit(ctx context.Context, s *terminal.Streams, systemd *engine.Systemd, argv []string) error {
	public, err := guardEnv()
	if err != nil {
		return err
	}
	dir, _ := os.Getwd() // if it is gone, nothing needs it
	all, err := environment(append([]string{"PWD=" + dir}, public...)...)
	if err != nil {
		return err
	}
	defer all.Close()
	refused := systemd.RunTransient(ctx, guardUnit(), append(slices.Clone(argv), "--in-unit"), public, all)
	if refused == nil {
		return nil
	}
	// A security policy may forbid the bus to pass files. That must not stop a recovery.
	if err := systemd.RunTransient(ctx, guardUnit(), argv, public, nil); err != nil {
		return err
	}
	fmt.Fprintf(s.Err, "warning: if this run is killed, the unlock key command gets only PATH and HOME: %v\n", refused)
	return nil
}

// guardUnit returns a new name for each stop: the guard of the previous stop runs as
// long as this process.
func guardUnit() string {
	return fmt.Sprintf("swarmdr-guard-%d-%d.service", os.Getpid(), time.Now().UnixNano())
}

func newControl(s *terminal.Streams, cfg config.Config) engine.Control {
	if len(cfg.Engine.Stop) > 0 {
		return engine.Commands{
			StopArgv: cfg.Engine.Stop, StartArgv: cfg.Engine.Start, StopLimit: time.Duration(cfg.Engine.StopTimeout),
			LockFile: filepath.Join(cfg.StateDir, "engine.lock"),
		}
	}
	return &engine.Systemd{
		Note:   filepath.Join(cfg.StateDir, "engine-dependents.json"),
		Notice: func(text string) { fmt.Fprintln(s.Err, text) },
	}
}

// guardCommand returns `swarmdr guard` with the same host and key source. It passes the
// names of key sources, never a key.
func guardCommand(host string, keys *keyOptions, cfg config.Config, configFile string) ([]string, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	configFile, err = absolute(configFile)
	if err != nil {
		return nil, err
	}
	keyFile, err := absolute(keys.FileIn(cfg))
	if err != nil {
		return nil, err
	}
	argv := []string{self, "guard", "--host", host}
	for flag, value := range map[string]string{"--config": configFile, "--unlock-key-file": keyFile, "--unlock-key-command": keys.Command} {
		if value != "" {
			argv = append(argv, flag, value)
		}
	}
	return argv, nil
}

// absolute returns an absolute path, since a unit of systemd runs in /.
func absolute(file string) (string, error) {
	if file == "" || config.IsCredential(file) {
		return file, nil
	}
	return filepath.Abs(file)
}

// guardEnv returns the variables that a unit needs to read the same configuration, and
// no others: everybody can read the environment of a unit.
func guardEnv() ([]string, error) {
	configFile, err := absolute(os.Getenv("SWARMDR_CONFIG"))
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

// startDetached starts a process in its own session, so that it outlives this one.
func startDetached(argv []string, logFile string) error {
	log, err := os.OpenFile(logFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	return cmd.Process.Release()
}
