package cli

import (
	"cmp"
	"context"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/agent"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/ship"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

type shipOptions struct {
	configOptions
	dockerHostOptions
	keyOptions
	storeOptions
	recipientOptions
	every time.Duration
}

func (o *shipOptions) AddFlags(c *cobra.Command) {
	o.configOptions.AddFlags(c)
	o.dockerHostOptions.AddFlags(c)
	o.keyOptions.AddFlags(c)
	o.storeOptions.AddFlags(c)
	o.recipientOptions.AddFlags(c)
	c.Flags().DurationVar(&o.every, "every", 0, "minimum `TIME` between two uploads to a store (default: shipping.every of the configuration, then 1s)")
}

func newShipCommand(s *terminal.Streams) *cobra.Command {
	o := shipOptions{}
	c := &cobra.Command{
		Use:   "ship",
		Short: "Send the raft log to the stores as it is written",
		Long: `Follow the raft log of this manager and upload new entries to every store, sealed and
signed, until the command is ended. A recovery from these stores then loses about one
interval, and --at goes back to any moment. Agents do the same if the configuration has
shipping.every, and take turns; this command ships whether or not another manager does.

It goes on where the store ends. If no snapshot there leads to this log, it makes
a hot one. It writes nothing to the swarm, and makes no request while the swarm
changes nothing. If a store is unreachable, it says so, keeps running, and catches
up later. SIGINT and SIGTERM end it after one last upload, with exit code 6 if a
store is failing then.
` + exitHelp,
		Example: `  swarmdr ship
  swarmdr ship --every 5s --store s3://swarm-backups/prod -R /etc/swarmdr/recipients.txt`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error { return runShip(c.Context(), s, &o) },
	}
	o.AddFlags(c)
	return c
}

func runShip(ctx context.Context, s *terminal.Streams, o *shipOptions) error {
	cfg, err := o.Load()
	if err != nil {
		return err
	}
	cfg.Shipping.Every = cmp.Or(config.Duration(o.every), cfg.Shipping.Every, config.Duration(time.Second))
	if !cfg.Shipping.ValidEvery() {
		return usagef("--every %v: want %s", o.every, config.ShippingRange)
	}
	options, err := o.open(cfg)
	if err != nil {
		return err
	}
	dockerHost := o.dockerHostOptions.Resolve(cfg)
	if options.Dir, err = host.SwarmDir(ctx, cfg, dockerHost); err != nil {
		return err
	}
	if options.Log = slog.Default(); !options.Log.Enabled(ctx, slog.LevelInfo) {
		options.Log = agentLogger(s, "text")
	}
	return agent.ShipAlone(ctx, options, dockerHost, o.backupFlags(dockerHost))
}

// open returns the options that follow from flags and configuration.
func (o *shipOptions) open(cfg config.Config) (s ship.Options, err error) {
	s = ship.Options{
		Every: time.Duration(cfg.Shipping.Every), StateDir: cfg.StateDir,
		SpoolDir: cmp.Or(cfg.Spool.Dir, filepath.Join(cfg.StateDir, "spool")), SpoolMax: int64(cfg.Spool.Max),
		Trusted: func() ([]string, error) { return host.TrustedSigners(cfg) },
		Key:     func(ctx context.Context) (unlock.Key, error) { return o.keyOptions.Read(ctx, cfg) },
	}
	if s.Recipients, err = o.Parse(cfg, ""); err != nil {
		return s, err
	}
	stores, err := o.OpenAll(cfg)
	if err != nil {
		return s, err
	}
	for i, c := range o.Chosen(cfg) {
		s.Stores = append(s.Stores, ship.Store{Store: stores[i], Endpoint: c.Endpoint})
	}
	s.Signer, err = host.Signer(cfg)
	return s, err
}

// backupFlags returns the flags that give a backup the same sources and stores.
func (o *shipOptions) backupFlags(host string) (flags []string) {
	add := func(flag string, values ...string) {
		for _, value := range values {
			if value != "" {
				flags = append(flags, flag+"="+value)
			}
		}
	}
	add("--host", host)
	add("--config", o.Path)
	add("--unlock-key-file", o.keyOptions.File)
	add("--unlock-key-command", o.Command)
	add("--store", o.URLs...)
	add("--recipient", o.Names...)
	add("--recipients-file", o.recipientOptions.File)
	return flags
}
