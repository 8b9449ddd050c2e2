package cli

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/undo"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

type logRewindOptions struct {
	sourceOptions
	outputOptions
	atOptions
	out string
}

func newLogRewindCommand(s *terminal.Streams) *cobra.Command {
	o := logRewindOptions{}
	c := &cobra.Command{
		Use:   "rewind --to INDEX|TIME --out DIR",
		Short: "Write a new swarm directory with the state of an earlier moment",
		Long: `Write a new swarm directory whose state is that of an earlier moment: what was
removed since by accident is back, and what was made since is lost. The directory
that is read stays as it is, the swarm too; the answer lists what comes back and
what is lost, and the commands that put the new directory to use.

` + pointInTimeHelp + `
` + "`swarmdr log show`" + ` finds it, ` + "`swarmdr log diff`" + ` shows what lies between.

The new directory has this manager as the only one of its swarm; the others join
again. Services, tasks, networks, secrets, configs, volumes and nodes are those of
the moment. What certificates and workers depend on stays as it is now: node id,
CA, join tokens, autolock and unlock key, the keys of the networks, and who was
shut out. The node key stays locked if it is.
` + exitHelp,
		Example: `  swarmdr log rewind --to 4711 --out /root/rewound
  swarmdr log rewind --to "2026-11-21 14:02" --out /root/rewound --unlock-key-file /root/unlock.key
  swarmdr log rewind --to 90m --out /root/rewound --snapshot latest -i /root/identity.txt`,
		Args: cobra.NoArgs,
		RunE: o.hostRun(s, o.Validate, func(ctx context.Context, h *host.Host, _ []string) error {
			r, err := undo.Rewind(ctx, h, o.source(), o.at.PointInTime, o.out)
			if err != nil {
				return err
			}
			if o.json() {
				return terminal.WriteJSON(s.Out, r)
			}
			settings := h.EngineSettings(ctx)
			settings.Unit.Name = cmp.Or(settings.Unit.Name, dockerd.DefaultUnit) // the steps may be for another host
			return printRewound(s.Out, r, health.Control(h, settings))
		}),
	}
	o.AddFlags(c)
	return c
}

func (o *logRewindOptions) AddFlags(c *cobra.Command) {
	addFlags(c, &o.sourceOptions, &o.outputOptions)
	c.Flags().Var(&o.at, "to", "`INDEX|TIME` of the last entry to keep")
	c.Flags().StringVar(&o.out, "out", "", "new `DIRECTORY` to write")
	must(c.MarkFlagRequired("to"))
	must(c.MarkFlagRequired("out"))
}

func (o *logRewindOptions) Validate() error {
	if err := o.outputOptions.Validate(); err != nil {
		return err
	}
	if o.at.IsZero() || o.out == "" {
		return usagef("--to and --out are required")
	}
	return nil
}
