package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/restore"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

func newRecoverUnfenceCommand(s *terminal.Streams) *cobra.Command {
	o, out := hostOptions{}, outputOptions{}
	c := &cobra.Command{
		Use:   "unfence",
		Short: "Start this manager's dockerd that a recovery on another one keeps stopped",
		Long: `Start this manager's dockerd, which its agent keeps stopped for another manager's
recovery. The recovery does that itself for each manager that it joins. Use this
command for one that it does not join, or after giving a recovery up.

If the recovery went on without this manager, the swarm does not let it in. Alone,
it finds no leader, and "docker swarm leave --force" and a join make it a new
manager. Together with other old managers it would make a swarm of its own beside
the recovered one. A manager that is autolocked comes up locked.

If dockerd is not kept stopped, the command does nothing.
` + exitHelp,
		Example: "  swarmdr recover unfence",
		Args:    cobra.NoArgs,
		RunE: o.hostRun(s, out.Validate, func(ctx context.Context, h *host.Host, _ []string) error {
			held, err := restore.Release(ctx, h)
			switch {
			case err != nil:
				return err
			case out.json():
				return terminal.WriteJSON(s.Out, map[string]any{"released": held})
			case held == nil:
				fmt.Fprintln(s.Out, "dockerd is not kept stopped for a recovery")
			default:
				fmt.Fprintf(s.Out, "dockerd runs again; it was stopped for the recovery %s of node %s\n", held.Token, held.From)
			}
			return nil
		}),
	}
	o.AddFlags(c, withEngine)
	out.AddFlags(c)
	return c
}
