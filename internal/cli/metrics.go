package cli

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/agent"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/report/metrics"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

func newMetricsCommand(s *terminal.Streams) *cobra.Command {
	o := hostOptions{}
	textfile := ""
	c := &cobra.Command{
		Use:   "metrics",
		Short: "Print metrics for Prometheus",
		Long: `Check the swarm, this manager and the stores, and print the result in the text
format of Prometheus. If the agent runs, print its data.

--textfile atomically writes a file for the textfile collector of node_exporter
instead: run it from cron every minute or so. If the check fails, the file reports
the failure and the exit code is not 0.

docs/metrics.md explains each metric.
` + exitHelp,
		Example: `  swarmdr metrics
  swarmdr metrics --textfile /var/lib/prometheus/node-exporter/swarmdr.prom`,
		Args: cobra.NoArgs,
		RunE: o.hostRun(s, nil, func(ctx context.Context, h *host.Host, _ []string) error {
			text, checkErr := metricsText(ctx, h)
			if text == nil {
				return checkErr
			}
			if textfile != "" {
				// The metrics contain no secrets, so the file is world-readable.
				return errors.Join(checkErr, durable.WriteFile(textfile, text, 0o644))
			}
			_, err := s.Out.Write(text)
			return errors.Join(checkErr, err)
		}),
	}
	o.AddFlags(c, withEngine|withKey|withStores)
	c.Flags().StringVar(&textfile, "textfile", "", "write to `FILE` instead of stdout; its name should end in .prom")
	return c
}

// metricsText returns nil if there is nothing to write. If the swarm does not answer, the
// metrics report that nothing is known.
func metricsText(ctx context.Context, h *host.Host) ([]byte, error) {
	records := readRecords(ctx, h, agent.ReportTimeout)
	if records.HasAgent() {
		return metrics.Text(&records.Agent)
	}
	r, checkErr := health.Gather(ctx, h, records)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	text, err := metrics.TextWithoutAgent(r)
	return text, errors.Join(checkErr, err)
}
