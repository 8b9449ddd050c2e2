package cli

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
	"github.com/swarmdr/swarmdr/internal/report/status"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// summaryTimeout ends the wait for a store that does not answer.
const summaryTimeout = 10 * time.Second

type statusOptions struct {
	metricsOptions
	outputOptions
}

func newStatusCommand(s *terminal.Streams) *cobra.Command {
	o := statusOptions{}
	c := &cobra.Command{
		Use:   "status",
		Short: "Show this swarm on one screen",
		Long: `Show the quorum, each manager, the last backup and its proof, the last drill, what
runs next, and what is wrong. It asks the swarm, the stores and the agent of this
manager, and changes nothing. It also works without a quorum and without an agent.

Exit codes, as those of quorum:
  0    nothing is wrong
  1    warning
  2    critical
  3    unknown: nothing could be asked, or bad usage
`,
		Example: `  swarmdr status
  swarmdr status -o json`,
		Args:        cobra.NoArgs,
		Annotations: map[string]string{nagiosCodes: "yes"},
		PreRunE:     func(*cobra.Command, []string) error { return o.Validate() },
		RunE:        func(c *cobra.Command, _ []string) error { return runStatus(c.Context(), s, &o) },
	}
	o.configOptions.AddFlags(c)
	o.dockerHostOptions.AddFlags(c)
	o.keyOptions.AddFlags(c)
	o.outputOptions.AddFlags(c)
	return c
}

func runStatus(ctx context.Context, s *terminal.Streams, o *statusOptions) error {
	cfg, err := o.Load()
	if err != nil {
		return err
	}
	summary, err := o.summarize(ctx, cfg)
	if err != nil {
		return err
	}
	if o.json() {
		err = terminal.WriteJSON(s.Out, summary)
	} else {
		_, err = fmt.Fprint(s.Out, summary.Text(s.Screen))
	}
	if err == nil && summary.Status != quorum.StatusOK {
		return exitStatus{int(summary.Status)}
	}
	return err
}

// summarize brings the agent's report up to date: its list of snapshots may be minutes
// old.
func (o *statusOptions) summarize(ctx context.Context, cfg config.Config) (status.Summary, error) {
	r := agentReportWithin(ctx, cfg.Agent.Socket, summaryTimeout)
	hasAgent := !r.At.IsZero()
	ctx, cancel := context.WithTimeout(ctx, summaryTimeout)
	defer cancel()
	now, err := o.gather(ctx, cfg)
	if err != nil && now.Quorum.Voters == 0 {
		return status.Summary{}, err
	}
	r.At, r.Version, r.Local, r.Quorum, r.SnapshotsError = time.Now(), version, now.Local, now.Quorum, text(err)
	if !now.SnapshotsAt.IsZero() {
		r.Snapshots, r.SnapshotsAt = now.Snapshots, now.SnapshotsAt
	}
	last, err := drill.Last(cfg.StateDir)
	if err != nil {
		slog.Warn("the report of the last drill cannot be read", "err", err)
	}
	r.Drill = health.LastDrill(r.Drill, last)
	return status.Summarize(r, hasAgent, len(cfg.Schedules) > 0), nil
}
