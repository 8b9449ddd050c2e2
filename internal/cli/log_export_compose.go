package cli

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/report/compose"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

const exportHelp = `
The new DIRECTORY will contain compose.yaml. Anything that Compose cannot express is
listed at the top of the file and on stderr. "swarmdr log state" shows it in full.

Without --reveal, a required variable stands for each value that "swarmdr log state"
hides, such as those of the environment, commands, health checks and labels. Secrets
and configs are external, so they must already exist in the swarm. With --reveal all
values are included, and DIRECTORY/secrets and DIRECTORY/configs contain the exact
contents. In both cases only the owner can read DIRECTORY. Registry credentials are
never written.

` + pointInTimeHelp + `
` + exitHelp

func newLogExportStackCommand(s *terminal.Streams) *cobra.Command {
	o := exportOptions{}
	c := &cobra.Command{
		Use:   "stack NAME --out DIRECTORY",
		Short: "Write a stack as a Compose file for docker stack deploy",
		Long: `Write the services of a stack as a Compose file for docker stack deploy, with the
stack's networks, volumes, secrets and configs. Anything they use from outside the
stack is external. The commands that create it are at the top of the file.
` + exportHelp,
		Example: `  swarmdr log export stack shop --out /root/shop
  swarmdr log export stack shop --reveal --out /root/shop --at "2026-11-21 14:02"
  swarmdr log export stack shop --reveal --out /root/shop --snapshot latest --kit swarmdr-kit.txt`,
		Args: oneArg("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			return runLogExportCompose(c.Context(), s, &o, compose.Stack, args[0])
		},
	}
	o.addFlags(c, "new `DIRECTORY` for compose.yaml and related files")
	return c
}

func newLogExportServiceCommand(s *terminal.Streams) *cobra.Command {
	o := exportOptions{}
	c := &cobra.Command{
		Use:   "service NAME --out DIRECTORY",
		Short: "Write a service as a Compose file for docker stack deploy",
		Long: `Write one service, by name or ID, as a Compose file for docker stack deploy. A
service of a stack goes back into that stack. Any other service joins a stack and
gets the stack's name as a prefix.
` + exportHelp,
		Example: `  swarmdr log export service shop_web --out /root/web
  swarmdr log export service web --reveal --out /root/web --dir /mnt/copy/swarm`,
		Args: oneArg("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			return runLogExportCompose(c.Context(), s, &o, compose.Service, args[0])
		},
	}
	o.addFlags(c, "new `DIRECTORY` for compose.yaml and related files")
	return c
}

func runLogExportCompose(ctx context.Context, s *terminal.Streams, o *exportOptions, export func(compose.Swarm, string, bool) (*compose.Project, error), name string) error {
	if err := o.Validate(); err != nil {
		return err
	}
	return o.withState(ctx, s, func(state *raftlog.State) error {
		swarm, err := compose.SwarmOf(state)
		if err != nil {
			return err
		}
		p, err := export(swarm, name, o.reveal)
		if err != nil {
			return err
		}
		if err := durable.ExplainExists(o.out, p.Write(o.out)); err != nil {
			return err
		}
		return reportProject(s, o, p)
	})
}

type exportedProject struct {
	Stack       string   `json:"stack"`
	Files       []string `json:"files"`
	Variables   []string `json:"variables"`
	NotExported []string `json:"not_exported"`
	Notes       []string `json:"notes"`
}

func reportProject(s *terminal.Streams, o *exportOptions, p *compose.Project) error {
	files := []string{filepath.Join(o.out, compose.FileName)}
	for _, f := range p.Files {
		files = append(files, filepath.Join(o.out, f.Path))
	}
	each := func(title string, lines []string) {
		for _, line := range lines {
			fmt.Fprintf(s.Err, "%s: %s\n", title, line)
		}
	}
	each("not exported", p.NotExported)
	each("note", p.Notes)
	each("needed in the environment", p.Variables)
	if o.json() {
		return terminal.WriteJSON(s.Out, exportedProject{
			p.Stack, files, append([]string{}, p.Variables...), append([]string{}, p.NotExported...), append([]string{}, p.Notes...),
		})
	}
	for _, file := range files {
		fmt.Fprintln(s.Out, file)
	}
	return nil
}
