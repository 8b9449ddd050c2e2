package cli

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/agent"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/ship"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

type shipOptions struct {
	hostOptions
	recipientOptions
	every time.Duration
}

func newShipCommand(s *terminal.Streams) *cobra.Command {
	o := shipOptions{}
	c := &cobra.Command{
		Use:   "ship",
		Short: "Upload the raft log continuously to the stores",
		Long: `Follow the raft log of this manager and upload new entries to every store, encrypted
and signed, until the command is stopped. A recovery from these stores then loses
about one interval, and --at can select any point in time. Agents do the same if the
configuration has shipping.every, and take turns. This command ships whether or not
another manager does.

Shipping resumes after the last entry in the store. If no stored snapshot leads to
this log, it takes a hot backup. Every minute it checks that a recovery from each
store would reach what it has uploaded, and makes a new snapshot if not. It writes
to the swarm only to show that its timeline is live, if another timeline writes to
the same store.

If a store is unreachable, it logs that, keeps running, and catches up later. SIGINT
and SIGTERM stop it after one last upload, with exit code 6 if a store is failing
then. With shipping.every in the configuration, swarmdr status reports a log that is
not shipped.
` + exitHelp,
		Example: `  swarmdr ship
  swarmdr ship --every 5s --store s3://swarm-backups/prod`,
		Args: cobra.NoArgs,
		RunE: o.hostRun(s, nil, func(ctx context.Context, h *host.Host, _ []string) error { return runShip(ctx, s, h, &o) }),
	}
	o.hostOptions.AddFlags(c, withEngine|withKey|withStores)
	o.recipientOptions.AddFlags(c)
	durationVar(c.Flags(), &o.every, "every", 0, "minimum `TIME` between two uploads to a store (default: shipping.every of the configuration, then 1s)")
	return c
}

func runShip(ctx context.Context, s *terminal.Streams, h *host.Host, o *shipOptions) error {
	cfg := h.Config
	cfg.Shipping.Every = cmp.Or(config.Duration(o.every), cfg.Shipping.Every, config.Duration(time.Second))
	if !cfg.Shipping.ValidEvery() {
		return usagef("--every %v: expected %s", o.every, config.ShippingRange)
	}
	options, err := ship.HostOptions(h.WithConfig(cfg), o.Recipients)
	if err != nil {
		return err
	}
	if options.Dir, err = h.SwarmDir(ctx); err != nil {
		return err
	}
	if options.Log = slog.Default(); !options.Log.Enabled(ctx, slog.LevelInfo) {
		options.Log = agentLogger(s, "text")
	}
	return agent.ShipAlone(ctx, h, options, o.backupFlags(h.DockerHost()))
}

// backupFlags returns the flags that give a backup the same sources and stores.
func (o *shipOptions) backupFlags(dockerHost string) (flags []string) {
	add := func(flag string, values ...string) {
		for _, value := range values {
			if value != "" {
				flags = append(flags, flag+"="+value)
			}
		}
	}
	add("--host", dockerHost)
	add("--config", o.ConfigFile)
	add("--unlock-key-file", o.KeyFile)
	add("--unlock-key-command", o.KeyCommand)
	add("--store", o.Stores...)
	add("--recipient", o.Names...)
	add("--recipients-file", o.File)
	return flags
}
