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
	o := hostOptions{}
	out := outputOptions{}
	c := &cobra.Command{
		Use:     "unfence",
		Aliases: []string{"release"},
		Short:   "Start dockerd after a recovery on another manager has stopped it",
		Long: `Start this manager's dockerd, which its agent keeps stopped for another manager's
recovery. The recovery does that itself for each manager that it rejoins. Use this
command for any other manager, or after you abandon a recovery. "recover release" is
an alias. The command does not undo --fenced.

If the recovery continued without this manager, the swarm rejects it. Alone, it finds
no leader. To make it a manager again, run "docker swarm leave --force" and join the
swarm. Together with other old managers, it could form a second swarm (split brain).
With autolock, dockerd starts locked.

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
				fmt.Fprintf(s.Out, "dockerd is running again; it was stopped for the recovery %s of node %s\n", held.Token, held.From)
			}
			return nil
		}),
	}
	o.AddFlags(c, withEngine)
	out.AddFlags(c)
	return c
}
