package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

func newVolumePolicyCommand(s *terminal.Streams) *cobra.Command {
	o := hostOptions{}
	out := outputOptions{}
	change := volumebackup.PolicyChange{}
	c := &cobra.Command{
		Use:   "policy",
		Short: "Show or change which data is backed up",
		Long: `Show the swarm's policy for backups, or change its rules. Run it on a manager. The policy is
kept in the swarm, so it applies to all nodes, and survives deployments and recoveries.
The labels of a service override it. "swarmdr setup --volumes" turns it on or off.
A change lists what it stops protecting. A rule that matches nothing gets a warning.

  --exclude service:NAME     the data of a service
  --exclude stack:NAME       the data of all services of a stack
  --exclude mount:NAME       a volume, or a host path and all mounts below it, of all services
  --exclude target:NAME:PATH only what the service NAME has mounted at PATH in its containers
  --exclude files:PATTERN    files and directories, such as *.log; /tmp is at the top of a mount
  --exclude image:NAME       an image, with any tag
  --exclude registry:HOST    the images that came from a registry outside the swarm
  --exclude container:NAME   a container outside the swarm, which is then not reported

--set stands for a label that you cannot keep on the service: db:pause.max=30s is the label
swarmdr.backup.pause.max=30s on the service db. *:pause.max=10s applies to all services.
db:check=COMMAND and db:drill=false stand for swarmdr.drill.check and swarmdr.drill.
web:exclude=/cache,*.tmp replaces the rules files: for the service web.
` + exitHelp,
		Example: `  swarmdr volume policy --exclude stack:monitoring --exclude 'files:*.log'
  swarmdr volume policy`,
		Args: cobra.NoArgs,
		RunE: o.hostRun(s, out.Validate, func(ctx context.Context, h *host.Host, _ []string) error {
			p, err := volumebackup.ChangePolicy(ctx, h, change)
			if err != nil {
				return err
			}
			p.Volumes = cmp.Or(p.Volumes, workload.LabelledData)
			if out.json() {
				return terminal.WriteJSON(s.Out, p)
			}
			_, err = fmt.Fprint(s.Out, describePolicy(s.Screen, p))
			return err
		}),
	}
	o.AddFlags(c, withEngine)
	out.AddFlags(c)
	f := c.Flags()
	f.StringArrayVar(&change.Exclude, "exclude", nil, "add an exclusion of the form `KIND:NAME` (repeatable)")
	f.StringArrayVar(&change.Include, "include", nil, "also back up the volume or the absolute path `NAME`, on each node that has it (repeatable)")
	f.StringArrayVar(&change.Share, "share", nil, "back up what services have on the shared path or the NFS or CIFS volume `NAME` (repeatable)")
	f.StringArrayVar(&change.Set, "set", nil, "add a setting of the form `SERVICE:NAME=VALUE` (repeatable)")
	f.StringArrayVar(&change.Remove, "remove", nil, "remove this `RULE`, as the command prints it (repeatable)")
	return c
}

func describePolicy(screen terminal.Screen, p volumebackup.PolicyResult) string {
	var b strings.Builder
	b.WriteString(screen.Field("volumes", setupIndent, terminal.Plain, p.Volumes+": "+map[string]string{
		workload.AllData:      "all local data is backed up, and each image that no outside registry has",
		workload.LabelledData: "only services with labels are backed up",
		workload.ExternalData: "only services with labels are backed up, and you back up the rest in another way",
	}[p.Volumes]))
	for i, rules := range [][]string{p.Exclude, p.Include, p.Shares, p.Set} {
		for _, rule := range rules {
			b.WriteString(screen.Field([]string{"exclude", "include", "share", "set"}[i], setupIndent, terminal.Plain, rule))
		}
	}
	for _, rule := range p.Set {
		if patterns := p.ReplacedFiles(rule); len(patterns) > 0 {
			b.WriteString(screen.Field("note", setupIndent, terminal.Plain, describeReplacedFiles(rule, patterns)))
		}
	}
	for _, text := range p.Stops {
		b.WriteString(screen.Field("stopped", setupIndent, terminal.Warning, "this change ends the backups of "+text))
	}
	return b.String()
}

func describeReplacedFiles(rule string, patterns []string) string {
	service, _, _ := strings.Cut(rule, ":")
	both := rule + "," + strings.Join(patterns, ",")
	return fmt.Sprintf("%s:exclude replaces files:%s for that service. To leave out those files too, run `swarmdr volume policy --set %s`",
		service, strings.Join(patterns, " and files:"), shellQuote(both))
}
