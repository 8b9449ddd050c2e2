package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/services"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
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
  swarmdr services --snapshot latest -i /root/identity.txt -o json`,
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
	var b strings.Builder
	if r.Impact != nil {
		printImpact(&b, s.Screen, *r.Impact)
	}
	if r.Impact == nil || o.describe.CheckImages {
		if err := printNeeds(&b, s.Screen, r); err != nil {
			return err
		}
	}
	_, err := io.WriteString(s.Out, b.String())
	return err
}

func printImpact(b *strings.Builder, screen terminal.Screen, impact workload.Impact) {
	if impact.IsZero() {
		b.WriteString("Every task keeps running, or can move to another node and leaves no data behind.\n")
	}
	for _, a := range impact.Separated {
		one := workload.Impact{Separated: []workload.Affected{a}}
		b.WriteString(screen.Field("separated", 11, terminal.Bad, one.String()))
	}
	for _, a := range impact.Stranded {
		one := workload.Impact{Stranded: []workload.Affected{a}}
		b.WriteString(screen.Field("stranded", 11, terminal.Warning, one.String()))
	}
	if len(impact.Separated) > 0 {
		b.WriteString("\nPin each separated service to its node first. `swarmdr services` prints the command.\n")
	}
}

func printNeeds(b *strings.Builder, screen terminal.Screen, r *services.Report) error {
	needs := r.Services
	if len(needs) == 0 {
		b.WriteString("The swarm has no services.\n")
		return nil
	}
	backups := map[string][]health.DataBackup{}
	columns := []any{"SERVICE", "TASKS", "RUNS ON", "NEEDS", "RISKS"}
	for _, one := range r.DataBackups {
		backups[one.Service] = append(backups[one.Service], one)
	}
	if len(backups) > 0 {
		columns = append(columns, "DATA BACKUP")
	}
	t := terminal.NewTable(b, columns...)
	for _, n := range needs {
		var codes []string
		for _, r := range n.Risks {
			codes = append(codes, r.Code)
		}
		nodes := strings.Join(n.Nodes, ", ")
		if len(n.Nodes) > 3 {
			nodes = fmt.Sprintf("%d nodes", len(n.Nodes))
		}
		row := []any{n.Name, fmt.Sprintf("%d/%d", n.Running, n.Desired), cmp.Or(nodes, "-"), cmp.Or(formatNeeds(n), "-"), cmp.Or(strings.Join(codes, ", "), "-"), formatDataBackup(backups[n.Name])}
		t.Row(row[:len(columns)]...)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	if r.DataBackupsError != "" {
		b.WriteString("\n" + screen.Field("warning", 9, terminal.Warning, "The backups of volumes cannot be read: "+r.DataBackupsError))
	}
	for _, n := range needs {
		notes := dataBackupNotes(backups[n.Name])
		if len(n.Risks)+len(notes) > 0 {
			fmt.Fprintf(b, "\n%s\n", sanitize.Text(n.Name))
		}
		for _, r := range n.Risks {
			b.WriteString(screen.Field("  "+r.Code, 22, terminal.Plain, r.Text))
			b.WriteString(screen.Field("", 22, terminal.Plain, r.Remedy))
		}
		for _, text := range notes {
			b.WriteString(screen.Field("  data backup", 22, terminal.Plain, text))
		}
	}
	return nil
}

// formatNeeds leaves the platforms to the JSON output, because most images list several.
func formatNeeds(n workload.Need) string {
	needs := slices.Clone(n.Constraints)
	for _, d := range n.Data {
		needs = append(needs, d.String())
	}
	for _, port := range n.HostPorts {
		needs = append(needs, "port "+port)
	}
	return strings.Join(needs, ", ")
}
