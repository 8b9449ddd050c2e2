package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/backup"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

type allOptions struct {
	all       bool
	newerThan time.Duration
}

func (o *allOptions) AddFlags(c *cobra.Command) {
	c.Flags().BoolVar(&o.all, "all", false, "back up all managers, one after another, by their agents")
	c.Flags().DurationVar(&o.newerThan, "newer-than", 0, "with --all: leave out managers whose newest snapshot is younger than this")
}

func (o *allOptions) Validate() error {
	if !o.all && o.newerThan != 0 {
		return usagef("--newer-than needs --all")
	}
	if o.newerThan < 0 {
		return usagef("--newer-than cannot be negative")
	}
	return nil
}

// refuseSingleFlags refuses the flags of a single backup: with --all each manager uses its own
// configuration.
func (o *allOptions) refuseSingleFlags(c *cobra.Command) error {
	if !o.all {
		return nil
	}
	for _, name := range []string{"recipient", "recipients-file", "store", "allow-outage", "lease"} {
		if c.Flags().Changed(name) {
			return usagef("--%s does not work with --all: each manager uses its own configuration", name)
		}
	}
	return nil
}

func runBackupAll(ctx context.Context, s *terminal.Streams, o *backupOptions) error {
	cfg, err := o.Load()
	if err != nil {
		return err
	}
	client, err := engine.Connect(o.dockerHostOptions.Resolve(cfg), engine.Options{})
	if err != nil {
		return err
	}
	defer client.Close()
	st, err := client.Status(ctx)
	if err != nil {
		return err
	}
	if st.State == engine.StateActive && !st.ControlAvailable {
		return fmt.Errorf("back up all managers: %w", engine.ErrNotManager)
	}
	agents, err := newAgents(ctx, cfg, client, func() (unlock.Key, error) { return o.keyOptions.Read(ctx, cfg) })
	if err != nil {
		return err
	}
	defer agents.Close()
	say := s.Progress()
	result, failed := backup.Roll(ctx, backup.Options{
		Swarm: client, Agent: agents, Mode: o.mode, Progress: say,
		NewerThan: o.newerThan, Newest: o.newest(cfg, st.ClusterID),
		Lease: lease.Options{
			Owner: st.NodeID, Host: st.Hostname, Purpose: "a rolling backup", Wait: o.lockOptions.wait,
			Seen:    seenFile(cfg),
			Waiting: func(err error) { say("waiting: " + err.Error()) },
		},
	})
	return errors.Join(failed, printRoll(s, result, o.json()))
}

// stoppedExit returns the exit code of the failed backup that ended a rolling one. An
// engine that is still down takes precedence.
func stoppedExit(err error) (int, bool) {
	stopped := (*backup.StoppedError)(nil)
	if !errors.As(err, &stopped) || stopped.Exit == 0 || errors.Is(err, backup.ErrNotUp) {
		return 0, false
	}
	return stopped.Exit, true
}

func printRoll(s *terminal.Streams, r backup.Result, asJSON bool) error {
	if asJSON {
		return terminal.WriteJSON(s.Out, r)
	}
	t := terminal.NewTable(s.Out, "MANAGER", "STATE", "DOWN", "TOOK", "SNAPSHOT")
	for _, m := range r.Managers {
		state := string(m.State)
		if m.State == backup.Failed {
			state += ", " + map[bool]string{true: "up again", false: "not known to be up"}[m.Up]
		}
		t.Row(m.Hostname, state, secondsText(m.Down), secondsText(m.Took), m.Snapshot)
	}
	return t.Flush()
}

func secondsText(d time.Duration) string {
	if d == 0 {
		return ""
	}
	return fmt.Sprintf("%.1f s", d.Seconds())
}

// newest searches all stores for the newest good snapshot of a manager, to leave out
// managers with a recent one. For a hot backup a cold snapshot counts too.
func (o *backupOptions) newest(cfg config.Config, clusterID string) func(context.Context, string) (time.Time, error) {
	return func(ctx context.Context, nodeID string) (time.Time, error) {
		stores, err := o.OpenAll(cfg)
		if err != nil {
			return time.Time{}, err
		}
		trusted, err := host.TrustedSigners(cfg)
		if err != nil {
			return time.Time{}, err
		}
		return health.NewestIn(stores, func(store snapshot.Store) (time.Time, error) {
			return o.newestGood(ctx, store, clusterID+"/"+nodeID+"/", trusted)
		})
	}
}

// newestGood returns the zero time if the newest snapshot cannot be read: the manager
// is then backed up again.
func (o *backupOptions) newestGood(ctx context.Context, store snapshot.Store, prefix string, trusted []string) (time.Time, error) {
	now := time.Now()
	newest, err := health.NewestTime(ctx, store, prefix, snapshot.NewestOptions{Trusted: trusted, Now: now, Fits: func(m *snapshot.Manifest) bool {
		return m.Mode == snapshot.Cold || m.Mode == snapshot.Mode(o.mode)
	}})
	if now.Sub(newest) >= o.newerThan {
		return time.Time{}, err
	}
	return newest, err
}
