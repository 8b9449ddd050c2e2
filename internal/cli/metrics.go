package cli

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/report/metrics"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const storeLimit = 30 * time.Second

type metricsOptions struct {
	configOptions
	dockerHostOptions
	keyOptions
	storeOptions
	textfile string
}

func newMetricsCommand(s *terminal.Streams) *cobra.Command {
	o := metricsOptions{}
	c := &cobra.Command{
		Use:   "metrics",
		Short: "Print metrics for Prometheus",
		Long: `Check the swarm, this manager and the stores, and print the result in the text
format of Prometheus. If the agent runs, print its data.

--textfile atomically writes a file for the textfile collector of node_exporter
instead: run it from cron every minute or so. If the check fails, the file says so
and the exit code is not 0.

docs/metrics.md explains each metric.
` + exitHelp,
		Example: `  swarmdr metrics
  swarmdr metrics --textfile /var/lib/prometheus/node-exporter/swarmdr.prom`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error { return runMetrics(c.Context(), s, &o) },
	}
	o.configOptions.AddFlags(c)
	o.dockerHostOptions.AddFlags(c)
	o.keyOptions.AddFlags(c)
	o.storeOptions.AddFlags(c)
	c.Flags().StringVar(&o.textfile, "textfile", "", "write to `FILE` instead of stdout; its name should end in .prom")
	return c
}

func runMetrics(ctx context.Context, s *terminal.Streams, o *metricsOptions) error {
	cfg, err := o.Load()
	if err != nil {
		return err
	}
	text, checkErr := o.text(ctx, cfg)
	if text == nil {
		return checkErr
	}
	if o.textfile != "" {
		// The metrics hold no secret: anybody may read them.
		return errors.Join(checkErr, durable.WriteFile(o.textfile, text, 0o644))
	}
	_, err = s.Out.Write(text)
	return errors.Join(checkErr, err)
}

// text returns nil if there is nothing to write. If the swarm does not answer, the
// metrics say that nothing is known.
func (o *metricsOptions) text(ctx context.Context, cfg config.Config) ([]byte, error) {
	if r := agentReport(ctx, cfg.Agent.Socket); !r.At.IsZero() {
		return metrics.Text(&r)
	}
	r, checkErr := o.gather(ctx, cfg)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	text, err := metrics.TextAlone(r)
	return text, errors.Join(checkErr, err)
}

// gather makes the report without an agent.
func (o *metricsOptions) gather(ctx context.Context, cfg config.Config) (*health.Report, error) {
	r := &health.Report{At: time.Now(), Version: version, Quorum: health.Quorum{Status: "unknown"}}
	client, err := engine.Connect(o.Resolve(cfg), engine.Options{})
	if err != nil {
		return r, err
	}
	defer client.Close()
	l := newQuorumChecker(&quorumOptions{configOptions: o.configOptions, dockerHostOptions: o.dockerHostOptions, keyOptions: o.keyOptions}, cfg, client)
	seen, err := l.check(ctx)
	if err != nil {
		// This manager may answer although the swarm does not.
		r.Local, _ = l.monitor.Local(ctx)
		return r, err
	}
	r.At, r.Quorum, r.Local = time.Now(), seen.Quorum, seen.Local
	return r, o.addSnapshots(ctx, cfg, r)
}

// addSnapshots adds the newest snapshot of each manager. A store that cannot be listed
// is an error in the report, and the others still count.
func (o *metricsOptions) addSnapshots(ctx context.Context, cfg config.Config, r *health.Report) error {
	if r.Local.ClusterID == "" {
		return nil
	}
	stores, err := o.OpenAll(cfg)
	if err != nil {
		return err
	}
	trusted, err := host.TrustedSigners(cfg)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, storeLimit)
	defer cancel()
	all, failed := answers(stores, func(s snapshot.Store) (held, error) {
		return heldIn(ctx, s, r.Local.ClusterID+"/", trusted)
	})
	if failed != nil {
		r.SnapshotsError = failed.Error()
	}
	if len(all) > 0 {
		r.SnapshotsAt = time.Now()
	}
	r.Snapshots, err = newestOf(all)
	return errors.Join(failed, err)
}

// healthSnapshot converts a snapshot for a health report. A manifest implies that the
// snapshot was proven.
func healthSnapshot(e snapshot.Entry, m *snapshot.Manifest) health.Snapshot {
	proof := "proven"
	if e.Bad {
		proof = "bad"
	}
	return health.Snapshot{
		Name: string(e.Name), Hostname: m.Hostname, NodeID: e.Name.Node(), At: e.Name.Time(), Mode: string(m.Mode),
		Index: m.Contents.Index, Bytes: e.Size, Proof: proof, DownMS: m.DownMS,
	}
}
