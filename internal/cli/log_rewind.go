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
		Short: "Write a new swarm directory with the state at an earlier point in time",
		Long: `Write a new swarm directory with the state at an earlier point in time. Objects
removed since then are restored, and objects created since then are lost. The source
directory and the running swarm are not changed. The output lists what is restored
and what is lost, and the commands that put the new directory into use.

` + pointInTimeHelp + `
` + "`swarmdr log show`" + ` finds the point, and ` + "`swarmdr log diff`" + ` shows the changes since.

In the new directory, this manager is the only manager, so the others must rejoin.
Services, tasks, networks, secrets, configs, volumes and nodes are rewound.
Everything that certificates and workers depend on keeps its current value: node ID,
CA, join tokens, autolock and unlock key, the network keys, and the blacklist of
removed nodes. A locked node key stays locked.
` + exitHelp,
		Example: `  swarmdr log rewind --to 4711 --out /root/rewound
  swarmdr log rewind --to "2026-11-21 14:02" --out /root/rewound
  swarmdr log rewind --to 90m --out /root/rewound --snapshot latest --kit swarmdr-kit.txt`,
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
