// Package config reads swarmdr's one configuration file.
package config

import (
	"fmt"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// DefaultPath is read when neither --config nor SWARMDR_CONFIG names a file;
// it may be missing.
const DefaultPath = "/etc/swarmdr/config.yaml"

// Config is the whole file. Flags and the environment override it. Each field's comment
// and example generate reference.yaml, its only documentation.
type Config struct {
	// Host is the Docker host URL of this manager.
	Host string `yaml:"host"`
	// SwarmDir is the manager's swarm directory; default: the data root that
	// dockerd at Host reports (or the one in /etc/docker/daemon.json if dockerd is not
	// running), plus /swarm.
	SwarmDir string `yaml:"swarm_dir" example:"/var/lib/docker/swarm"`
	// StateDir holds swarmdr's own state, such as journals, the record of a stopped dockerd,
	// the signing key and the state of the schedules. Do not lose it. Mode 0700.
	StateDir string `yaml:"state_dir"`
	// UnlockKeyFile holds the unlock key. Use credential:NAME for a systemd credential
	// (LoadCredential= in the unit). Set either this or UnlockKeyCommand, not both.
	UnlockKeyFile string `yaml:"unlock_key_file" example:"credential:unlock-key"`
	// UnlockKeyCommand prints the unlock key. It is run without a shell.
	UnlockKeyCommand []string `yaml:"unlock_key_command" example:"[pass, show, swarm/unlock-key]"`
	// FollowUnlockKey lets the agent and backups update UnlockKeyFile when the key is rotated. The
	// old key stays in a file beside it. It has no effect on a credential or a command. `swarmdr
	// setup` sets it for the file that it writes.
	FollowUnlockKey bool `yaml:"follow_unlock_key" example:"true"`
	// UnlockAtStart lets the agent unlock this manager after its dockerd starts locked, once
	// a majority is available. Every manager needs an agent for this. Anyone who can boot
	// these hosts then controls the swarm; see the threat model.
	UnlockAtStart bool `yaml:"unlock_at_start" example:"true"`
	// Stores are the destinations of every backup. Commands that read use the first store. Each store
	// is a URL, or a map as below.
	Stores []Store `yaml:"stores"`
	// Spool keeps snapshots on this machine until every store has them. It is used
	// if a store is not a local directory.
	Spool Spool `yaml:"spool"`
	// Retention sets how many snapshots of each manager `snapshot expire` keeps.
	Retention Retention `yaml:"retention"`
	// Shipping makes the agents send the raft log to the stores as it grows.
	Shipping Shipping `yaml:"shipping"`
	// Volumes configures the backups of the services' data.
	Volumes Volumes `yaml:"volumes"`
	// Recipients are the age public keys that snapshots are encrypted to.
	Recipients []string `yaml:"recipients" example:"[age1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqq]"`
	// TrustedSigners are note verifier keys: signing.pub of each manager, from its
	// state directory. Without any, signatures are not checked.
	TrustedSigners []string `yaml:"trusted_signers" example:"[swarmdr/m1+1d8a3c2f+AaVdJ5FqfVmRR3vNjCwXZsTUZ7qvhCqgV0vJbZkM5m5A]"`
	// TrustManagers adds the signers that the agent learns from the other managers to
	// TrustedSigners, unless that is empty. They are stored as files in the signers
	// subdirectory of the state directory.
	TrustManagers bool `yaml:"trust_managers" example:"true"`
	// SingleManager declares that this swarm is intended to have one manager, and suppresses
	// the warning about it. `swarmdr setup` sets it. Once the swarm has had more managers,
	// it has no effect until you run `swarmdr setup --single-manager`.
	SingleManager bool `yaml:"single_manager" example:"true"`
	// Kit keeps a recovery kit current.
	Kit Kit `yaml:"kit"`
	// Engine configures how to stop and start dockerd. The default is systemd.
	Engine Engine `yaml:"engine"`
	// PatchedEngine declares that your build of Docker 29.1 to 29.4 can send a raft
	// snapshot above 4 MiB (swarmkit#3232). Recoveries and the autopilot then add managers to
	// a swarm of that size, and the finding join-unsafe ends.
	PatchedEngine bool `yaml:"patched_engine" example:"true"`
	// ZoneLabel is the node label that names a manager's zone. swarmdr uses it to check
	// whether the quorum survives the loss of a zone.
	ZoneLabel string `yaml:"zone_label"`
	// Agent configures the service `swarmdr agent`.
	Agent Agent `yaml:"agent"`
	// Autopilot replaces lost managers with spare workers. Give all managers and spares the
	// same settings.
	Autopilot Autopilot `yaml:"autopilot"`
	// Schedules are the commands that the agent runs regularly. `config reference
	// --schedules` prints ready-made ones.
	Schedules []Schedule `yaml:"schedules"`
	// Notify configures which notifications the agent sends, and where.
	Notify Notify `yaml:"notify"`
	// Metrics adds outputs for the metrics, which the agent always serves.
	Metrics Metrics `yaml:"metrics"`
	// Drill rehearses a recovery in a throwaway dockerd.
	Drill Drill `yaml:"drill"`
}

// Engine holds the commands that stop and start dockerd; both empty means systemd.
type Engine struct {
	// Stop stops dockerd and returns once it has exited. It requires Start.
	Stop []string `yaml:"stop" example:"[service, docker, stop]"`
	// Start starts dockerd. It requires Stop.
	Start []string `yaml:"start" example:"[service, docker, start]"`
	// StopTimeout is the timeout for Stop; default: 2m, at most 10m. Set it above the
	// longest stop timeout of a container. Under systemd, the unit's TimeoutStopSec= applies
	// instead.
	StopTimeout Duration `yaml:"stop_timeout" example:"5m"`
}

// Default is the configuration of a manager that has no file.
func Default() Config {
	return Config{
		Host:      "unix:///var/run/docker.sock",
		StateDir:  "/var/lib/swarmdr/state",
		Stores:    []Store{{URL: "file:///var/lib/swarmdr/snapshots"}},
		Spool:     Spool{Max: 1 << 30},
		ZoneLabel: "zone",
		Autopilot: defaultAutopilot(),
		Agent: Agent{
			Listen: ":2378", Socket: "/run/swarmdr/agent.sock",
			Interval: Duration(15 * time.Second), PeersTimeout: Duration(1500 * time.Millisecond),
		},
		Notify: Notify{On: []string{OnFailure, OnRecovery, OnMissed, OnQuorum, OnWarning}},
	}
}

// Load reads path over the defaults and runs checks. For an unknown, repeated or
// invalid field it returns an *Error with the line.
func Load(path string, checks ...Check) (Config, error) {
	data, err := textfile.Read(path)
	if err != nil {
		return Config{}, fmt.Errorf("read configuration: %w", err)
	}
	return Parse(path, data, checks...)
}

// Parse is Load for a text in memory. path is the file name in errors.
func Parse(path string, data []byte, checks ...Check) (Config, error) {
	c, tree, problems := decode(data)
	if len(problems) == 0 {
		problems = c.problems(tree.Plain, append([]Check{(*Config).check}, checks...))
	}
	if len(problems) > 0 {
		return Config{}, newError(path, problems)
	}
	return c, nil
}

// decode also returns the YAML tree, for its line numbers.
func decode(data []byte) (Config, Tree, []Problem) {
	c := Default()
	tree, problems := parseTree(data)
	if len(problems) > 0 {
		return c, tree, problems
	}
	problems = removeUnknown(tree.Plain)
	if err := tree.Plain.Decode(&c); err != nil {
		problems = append(problems, syntaxProblems(err)...)
	}
	for i := range c.Schedules {
		if s := &c.Schedules[i]; s.Timeout == 0 {
			s.Timeout = defaultTimeout
		}
	}
	return c, tree, problems
}

// check validates the configuration without contacting anything.
func (c *Config) check(addProblem func(field, text string)) {
	if c.UnlockKeyFile != "" && len(c.UnlockKeyCommand) > 0 {
		addProblem("unlock_key_command", "unlock_key_file and unlock_key_command are mutually exclusive")
	}
	if c.Kit.Anchor == "" && c.Kit.StoreUnlockKey {
		addProblem("kit.store_unlock_key", "a recovery kit is required. Run `swarmdr kit create`")
	}
	if len(c.Engine.Stop) > 0 && len(c.Engine.Start) == 0 {
		addProblem("engine.stop", "engine.stop and engine.start must be set together")
	}
	if len(c.Engine.Start) > 0 && len(c.Engine.Stop) == 0 {
		addProblem("engine.start", "engine.stop and engine.start must be set together")
	}
	if time.Duration(c.Engine.StopTimeout) > 10*time.Minute {
		addProblem("engine.stop_timeout", "expected at most 10m, which is how long the guard of a killed backup waits")
	}
	if len(c.Stores) == 0 {
		addProblem("stores", "at least one is required")
	}
	for _, path := range []struct {
		field, path string
		needed      bool
	}{
		{"state_dir", c.StateDir, true}, {"spool.dir", c.Spool.Dir, false}, {"swarm_dir", c.SwarmDir, false},
		{"agent.socket", c.Agent.Socket, true}, {"metrics.textfile", c.Metrics.Textfile, false},
	} {
		if (path.path != "" || path.needed) && !filepath.IsAbs(path.path) {
			addProblem(path.field, fmt.Sprintf("%q is not an absolute path", path.path))
		}
	}
	c.Agent.check(addProblem)
	c.Shipping.check(addProblem)
	c.Volumes.check(addProblem)
	c.checkAutopilot(addProblem)
	c.checkSchedules(addProblem)
	c.checkNotify(addProblem)
}
