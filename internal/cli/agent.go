package cli

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/agent"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

type agentOptions struct {
	hostOptions
	log string
}

func newAgentCommand(s *terminal.Streams) *cobra.Command {
	o := agentOptions{}
	c := &cobra.Command{
		Use:   "agent",
		Short: "Run the agent: schedules, monitoring and notifications",
		Long: `Run the configured schedules, monitor the quorum and this manager, answer the other
agents, and send notifications. One agent runs on each manager, usually started by
schedules/systemd/swarmdr.service.

Agents communicate over TLS with the swarm's certificates, on port 2378 by default.
On this host the unix socket serves the report, metrics (/metrics) and a status page
(/). agent.http in the configuration also serves the metrics and the page to a
browser and to Prometheus.

SIGHUP reloads the configuration. An invalid configuration is refused and logged,
and the old one stays in use, also for scheduled commands. Changes to addresses and
directories need a restart. SIGTERM stops the agent. If a backup has stopped
dockerd, the agent starts dockerd first.

The agent exits when "recover retire" begins. Started on a retired host, it stays
idle until the retirement is undone.
` + exitHelp,
		Example: `  swarmdr agent
  swarmdr agent --config /etc/swarmdr/config.yaml --log json`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error { return runAgent(c.Context(), s, &o) },
	}
	o.AddFlags(c, withEngine)
	c.Flags().StringVar(&o.log, "log", "text", "log format on stderr: text or json")
	c.AddCommand(newAgentRunCommand(s), newAgentQueryCommand(s))
	return c
}

func runAgent(ctx context.Context, s *terminal.Streams, o *agentOptions) error {
	if o.log != "text" && o.log != "json" {
		return usagef("unknown --log %q: expected text or json", o.log)
	}
	log := agentLogger(s, o.log)
	slog.SetDefault(log)
	o.Version, o.Notice = version, notice(s)
	reload := make(chan os.Signal, 1)
	signal.Notify(reload, syscall.SIGHUP)
	defer signal.Stop(reload)
	for {
		err := serveAgent(ctx, o, log, reload)
		// systemd starts the next agent itself, with new mounts.
		if !errors.Is(err, agent.ErrDataRootMoved) || os.Getenv("NOTIFY_SOCKET") != "" {
			return err
		}
		log.Warn("the agent restarts", "cause", err)
	}
}

func serveAgent(ctx context.Context, o *agentOptions, log *slog.Logger, reload <-chan os.Signal) error {
	a, err := agent.New(ctx, o.Options, log)
	if errors.Is(err, dockerd.ErrRetired) { // it was stopped while idle
		return nil
	}
	if err != nil {
		return err
	}
	return a.Serve(ctx, reload)
}

// agentLogger omits the time when it logs to the journal.
func agentLogger(s *terminal.Streams, form string) *slog.Logger {
	if form == "json" {
		return slog.New(slog.NewJSONHandler(s.Err, nil))
	}
	o := &slog.HandlerOptions{}
	if os.Getenv("JOURNAL_STREAM") != "" {
		o.ReplaceAttr = func(groups []string, a slog.Attr) slog.Attr {
			if len(groups) == 0 && a.Key == slog.TimeKey {
				return slog.Attr{}
			}
			return a
		}
	}
	return slog.New(slog.NewTextHandler(s.Err, o))
}
