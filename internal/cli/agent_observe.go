package cli

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/agent"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/report/logview"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// newAgentStoreCommand lists the newest snapshots for the agent. It is a child because a
// listing may be slow and large.
func newAgentStoreCommand(s *terminal.Streams) *cobra.Command {
	o, dir := metricsOptions{}, ""
	c := &cobra.Command{
		Use:    "store",
		Short:  "Tell the agent what is in the stores and in the spool",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE:   func(c *cobra.Command, _ []string) error { return runAgentStore(c.Context(), s, &o, dir) },
	}
	o.configOptions.AddFlags(c)
	o.dockerHostOptions.AddFlags(c)
	c.Flags().StringVar(&dir, "dir", "", "swarm `DIRECTORY` (default: that of this manager)")
	return c
}

func runAgentStore(ctx context.Context, s *terminal.Streams, o *metricsOptions, dir string) error {
	cfg, err := o.Load()
	if err != nil {
		return err
	}
	r := &health.Report{}
	if dir == "" {
		dir, err = host.SwarmDir(ctx, cfg, o.Resolve(cfg))
	}
	if err == nil {
		r.Local.ClusterID, err = health.ClusterID(dir)
	}
	if err == nil {
		err = o.addSnapshots(ctx, cfg, r)
	}
	if err != nil {
		r.SnapshotsError = err.Error()
	}
	seen := agent.Observed{Snapshots: r.Snapshots, SnapshotsAt: r.SnapshotsAt, SnapshotsError: r.SnapshotsError}
	if seen.Spool, err = spooled(ctx, cfg); err != nil {
		return err
	}
	return terminal.WriteJSON(s.Out, seen)
}

// spooled returns nil without a spool.
func spooled(ctx context.Context, cfg config.Config) (*health.Spool, error) {
	d, err := (&storeOptions{}).destination(cfg)
	if err != nil || d.spool == nil {
		return nil, err
	}
	entries, err := snapshot.Entries(ctx, d.spool, "")
	if err != nil {
		return nil, err
	}
	spool := &health.Spool{}
	for _, e := range entries {
		spool.Snapshots++
		spool.Bytes += e.Size
	}
	return spool, nil
}

func newAgentChangesCommand(s *terminal.Streams) *cobra.Command {
	o := logOptions{}
	c := &cobra.Command{
		Use:    "changes",
		Short:  "Tell the agent the newest changes in the log",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE:   func(c *cobra.Command, _ []string) error { return runAgentChanges(c.Context(), s, &o) },
	}
	o.hostOptions.AddFlags(c, withEngine)
	c.Flags().StringVar(&o.dir, "dir", "", "swarm `DIRECTORY` (default: that of this manager)")
	return c
}

func runAgentChanges(ctx context.Context, s *terminal.Streams, o *logOptions) error {
	h, err := o.openHost(s)
	if err != nil {
		return err
	}
	log, err := h.OpenLog(ctx, o.source())
	if err != nil {
		return err
	}
	recent, err := logview.RecentChanges(ctx, log.Log)
	if err = errors.Join(err, log.Source.Close()); err != nil {
		return err
	}
	changes := make([]health.Change, 0, len(recent))
	for _, c := range recent {
		changes = append(changes, health.Change(c))
	}
	return terminal.WriteJSON(s.Out, agent.Observed{Changes: changes, ChangesAt: time.Now()})
}
