package cli

import (
	"cmp"
	"context"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/services"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// exitAtRisk is the exit code for a change that harms a service, an image that cannot be pulled,
// and services that do not run after a recovery.
const exitAtRisk = 8

type servicesOptions struct {
	sourceOptions
	outputOptions
	describe services.Options
}

func newServicesCommand(s *terminal.Streams) *cobra.Command {
	o := servicesOptions{}
	c := &cobra.Command{
		Use:   "services [SERVICE...]",
		Short: "Show what each service needs from its nodes, and what puts it at risk",
		Long: `Show where each service runs, which nodes its constraints allow, and which data it
has on them. For each risk, print the remedy. It reads the running swarm, or with
--snapshot or --dir a raft log, and changes nothing.

Similar findings are one entry, and more than 10 services are counted, not listed.
Name services, or add --verbose, to see each one with its own remedies.

DATA BACKUP is the age of the newest backup of a service's local data, on the node
where that is oldest. It is "none" if neither the policy nor a label requests one, and
"unknown" if the stores do not answer within 5 s. It does not change the exit code.

Swarm moves a task when its node stops or is drained, but not the task's local
volumes and bound paths. --if-stopped and --if-drained show beforehand which
services could start without their data, and which would have no node to run on.

--check-images makes the local dockerd query the registry for each image, with the
credentials that the service has stored. It pulls nothing. The credentials are read
from the raft log, so an autolocked swarm needs the unlock key.
` + exitHelp + `  8    the change harms a service; or, with --check-images, an image cannot be pulled
`,
		Example: `  swarmdr services
  swarmdr services --snapshot latest --kit swarmdr-kit.txt -o json`,
		RunE: o.hostRun(s, o.outputOptions.Validate, func(ctx context.Context, h *host.Host, args []string) error {
			o.describe.Source = o.source()
			o.describe.Names = args
			r, err := services.Describe(ctx, h, o.describe)
			if err != nil {
				return err
			}
			return cmp.Or(o.print(s, r), servicesError(r))
		}),
	}
	c.Args = cobra.ArbitraryArgs
	c.AddCommand(newServicesReleaseCommand(s))
	addFlags(c, &o.sourceOptions, &o.outputOptions)
	c.Flags().StringArrayVar(&o.describe.Stopped, "if-stopped", nil, "show what happens if dockerd stops on this `NODE`, a host name or ID (repeatable)")
	c.Flags().StringArrayVar(&o.describe.Drained, "if-drained", nil, "show what happens if this `NODE` is drained (repeatable)")
	c.Flags().BoolVar(&o.describe.CheckImages, "check-images", false, "check that each image can still be pulled")
	return c
}

func servicesError(r *services.Report) error {
	unpullable := func(n workload.Need) bool { return n.Has(workload.ImageNotPullable) }
	if (r.Impact != nil && !r.Impact.IsZero()) || slices.ContainsFunc(r.Services, unpullable) {
		return exitStatus{exitAtRisk}
	}
	return nil
}

func (o *servicesOptions) print(s *terminal.Streams, r *services.Report) error {
	if o.json() {
		return terminal.WriteJSON(s.Out, r)
	}
	p := listingPage{screen: s.Screen, isComplete: s.Verbose || len(o.describe.Names) > 0}
	if r.Impact != nil {
		p.impact(*r.Impact)
	}
	if r.Impact == nil || o.describe.CheckImages {
		p.services(r)
	}
	_, err := io.WriteString(s.Out, p.String())
	return err
}
