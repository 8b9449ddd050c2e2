package cli

import (
	"context"
	"time"

	"github.com/spf13/cobra"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// newLabVerb completes a command that does one thing to the named hosts.
func newLabVerb(s *terminal.Streams, c *cobra.Command, do func(context.Context, *lab.Lab, []string) error) *cobra.Command {
	o := labOptions{}
	c.Long += exitHelp
	c.RunE = func(c *cobra.Command, names []string) error {
		l, err := o.load(s)
		if err != nil {
			return err
		}
		return do(c.Context(), l, names)
	}
	o.AddFlags(c)
	return c
}

func newLabKillCommand(s *terminal.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:   "kill NODE...",
		Short: "Kill dockerd on hosts",
		Long: `Kill dockerd and its containerd on the hosts with SIGKILL, as a crash would. Shims
and containers keep running. It is not an error if dockerd is already stopped.
`,
		Example: "  swarmdr lab kill m1 m2",
		Args:    minArgs(1, "NODE..."),
	}
	return newLabVerb(s, c, func(_ context.Context, l *lab.Lab, names []string) error { return l.Kill(names...) })
}

func newLabStopCommand(s *terminal.Streams) *cobra.Command {
	timeout := time.Duration(0)
	c := &cobra.Command{
		Use:   "stop NODE...",
		Short: "Stop dockerd on hosts",
		Long: `Stop dockerd on the hosts and wait. After --timeout, kill it and report that,
because a locked or leaderless manager ignores the stop signal. It is not an error
if dockerd is already stopped.
`,
		Example: "  swarmdr lab stop m1",
		Args:    minArgs(1, "NODE..."),
	}
	durationVar(c.Flags(), &timeout, "timeout", lab.StopTimeout, "how long to wait before killing dockerd")
	return newLabVerb(s, c, func(ctx context.Context, l *lab.Lab, names []string) error {
		return l.Stop(ctx, timeout, names...)
	})
}

func newLabStartCommand(s *terminal.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:   "start NODE...",
		Short: "Start dockerd on hosts",
		Long: `Start dockerd on the hosts and wait until it answers. A locked manager stays locked.
It is not an error if dockerd is already running.
`,
		Example: "  swarmdr lab start m1",
		Args:    minArgs(1, "NODE..."),
	}
	return newLabVerb(s, c, func(ctx context.Context, l *lab.Lab, names []string) error {
		return l.Start(ctx, names...)
	})
}

func newLabPartitionCommand(s *terminal.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:   "partition NODE [OTHER...]",
		Short: "Cut the links between a host and others",
		Long: `Cut the links between a host and each named host, or all other hosts. Packets are
dropped in both directions, until ` + "`swarmdr lab heal`" + `.
`,
		Example: `  swarmdr lab partition m1 m2
  swarmdr lab partition m3`,
		Args: minArgs(1, "NODE [OTHER...]"),
	}
	return newLabVerb(s, c, func(_ context.Context, l *lab.Lab, names []string) error {
		return l.Partition(names[0], names[1:]...)
	})
}

func newLabHealCommand(s *terminal.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:     "heal [NODE...]",
		Short:   "Restore the cut links of some or all hosts",
		Long:    "Restore the cut links of the named hosts, or all. If none is cut, it does nothing.\n",
		Example: "  swarmdr lab heal",
	}
	return newLabVerb(s, c, func(_ context.Context, l *lab.Lab, names []string) error { return l.Heal(names...) })
}
