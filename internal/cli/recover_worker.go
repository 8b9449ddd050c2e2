package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/restore"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func newRecoverWorkerCommand(s *terminal.Streams) *cobra.Command {
	o := hostOptions{}
	out := outputOptions{}
	worker := restore.WorkerOptions{}
	c := &cobra.Command{
		Use:   "worker --managers ADDRESS[,ADDRESS...]",
		Short: "Redirect this worker to managers that have moved",
		Long: `Run this on a worker whose managers were recovered at new addresses. For a few seconds,
this host takes the old addresses and forwards them to the new ones, so the worker
learns where the managers are. It keeps its identity and its containers. Nothing
changes on a manager. The swarm replaces the tasks if it has listed the worker as Down.

If the worker is outside the managers' gossip, overlay networks do not connect it with
them. The command then redirects port 7946/tcp with iptables until the gossip has
merged, which may take a minute. That works even if the managers have not moved.

--restart instead stops dockerd, writes the new addresses into its swarm directory
and starts it again. It also repairs a worker that has newer gossip keys than the
restored snapshot. The old file is kept. The containers restart, and the swarm may move their
tasks: run "swarmdr services --if-stopped NODE" on a manager first.

Afterwards, check on a manager that the worker is Ready: docker node ls.
` + exitHelp + `  8    a container outside the swarm did not start again
`,
		Example: "  swarmdr recover worker --managers 10.0.9.3,10.0.9.4",
		Args:    cobra.NoArgs,
		RunE: o.hostRun(s, out.Validate, func(ctx context.Context, h *host.Host, _ []string) error {
			r, err := restore.RedirectWorker(ctx, h, worker)
			if err != nil {
				return err
			}
			return printRedirect(s, r, out.json())
		}),
	}
	o.AddFlags(c, withEngine)
	out.AddFlags(c)
	f := c.Flags()
	f.StringSliceVar(&worker.Managers, "managers", nil, "`ADDRESSES` of managers, IP or IP:PORT")
	f.StringVar(&worker.Dir, "dir", "", "swarm `DIRECTORY` of this worker (default: dockerd's)")
	f.BoolVar(&worker.Restart, "restart", false, "restart dockerd instead, which restarts this worker's containers")
	must(c.MarkFlagRequired("managers"))
	return c
}

func printRedirect(s *terminal.Streams, r *recovery.RedirectResult, asJSON bool) error {
	if asJSON {
		return terminal.WriteJSON(s.Out, r)
	}
	verb := "already knows its managers"
	if r.Changed {
		verb = "now knows its managers"
	}
	fmt.Fprintf(s.Out, "worker %s %s:\n", r.NodeID, verb)
	for _, m := range r.Managers {
		fmt.Fprintf(s.Out, "  %s, node %s\n", m.Addr, m.NodeID)
	}
	return nil
}
