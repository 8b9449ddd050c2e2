package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/setup"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

func newRecoverAcceptCommand(s *terminal.Streams) *cobra.Command {
	o := hostOptions{}
	o.checksReplacement = true
	out := outputOptions{}
	c := &cobra.Command{
		Use:   "accept",
		Short: "Accept this host's swarm as the real one, or that the host has left",
		Long: `Accept that this host is now in a different swarm, for example after "docker swarm leave
--force" and "docker swarm init". This resolves the critical finding swarm-replaced, and
"latest" then means the new swarm. To put the old swarm back instead, use
"swarmdr recover plan --other-swarm".

The backups of the old swarm stay in the stores. The recovery kit belongs to the old
swarm, so the new swarm needs another kit.

On a host with the finding host-replaced, it overrules that finding. The agent resumes its
work, and on a manager "latest" means this host's timeline again. Stop the other swarm first.

On a manager that has left its swarm on purpose, it resolves the critical cause
data-root-empty. In the expected swarm, the command does nothing.
` + exitHelp,
		Example: "  swarmdr recover accept",
		Args:    cobra.NoArgs,
		RunE: o.hostRun(s, out.Validate, func(ctx context.Context, h *host.Host, _ []string) error {
			a, err := setup.AcceptSwarm(ctx, h)
			if err != nil {
				return err
			}
			if out.json() {
				return terminal.WriteJSON(s.Out, a)
			}
			printAccepted(s, a)
			return nil
		}),
	}
	o.AddFlags(c, withEngine)
	out.AddFlags(c)
	return c
}

func printAccepted(s *terminal.Streams, a *setup.Accepted) {
	if a.Overruled != nil {
		text := a.Overruled.Hostname + " no longer counts as replaced, and its agent resumes its work. Run `swarmdr status` in a minute."
		fmt.Fprint(s.Out, s.Screen.Paragraph(text))
		return
	}
	if a.Left {
		fmt.Fprint(s.Out, s.Screen.Paragraph("Accepted that this host has left its swarm. Its backups stay in the stores. Unless it joins again, stop its agent: `systemctl disable --now swarmdr`."))
		return
	}
	if a.Replaced == "" {
		fmt.Fprintf(s.Out, "This host is in the swarm %s, as expected. Nothing was changed.\n", a.Cluster)
	} else {
		fmt.Fprintf(s.Out, "Accepted the swarm %s. The backups of the old swarm stay in the stores. Select them with --cluster %s.\n", a.Cluster, a.Replaced)
	}
	if a.NeedsKit {
		fmt.Fprintln(s.Out, "The recovery kit does not recover this swarm. Run `swarmdr kit create --new-anchor --identity OLDKIT --out NEWKIT`, or `swarmdr setup --kit FILE` if this swarm has a kit. Keep the old kit for the old backups.")
	}
}
