package cli

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/agent"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/report/logview"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// newAgentStoreCommand lists the newest snapshots for the agent. It is a child because a
// listing may be slow and large.
func newAgentStoreCommand(s *terminal.Streams) *cobra.Command {
	o, dir := hostOptions{}, ""
	c := &cobra.Command{
		Use:    "store",
		Short:  "Tell the agent what is in the stores and in the spool",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE:   func(c *cobra.Command, _ []string) error { return runAgentStore(c.Context(), s, &o, dir) },
	}
	o.AddFlags(c, withEngine)
	c.Flags().StringVar(&dir, "dir", "", "swarm `DIRECTORY` (default: that of this manager)")
	return c
}

func runAgentStore(ctx context.Context, s *terminal.Streams, o *hostOptions, dir string) error {
	h, err := o.openHost(s)
	if err != nil {
		return err
	}
	r := &health.Report{}
	if dir == "" {
		dir, err = h.SwarmDir(ctx)
	}
	if err == nil {
		r.Local.ClusterID, err = health.ClusterID(dir)
	}
	if err == nil {
		err = r.AddSnapshots(ctx, h)
	}
	if err != nil {
		r.SnapshotsError = err.Error()
	}
	seen := agent.Observed{Snapshots: r.Snapshots, SnapshotsAt: r.SnapshotsAt, SnapshotsError: r.SnapshotsError}
	if seen.Spool, err = health.ReadSpool(ctx, h); err != nil {
		return err
	}
	return terminal.WriteJSON(s.Out, seen)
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
