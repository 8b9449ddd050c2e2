package cli

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

type labUpOptions struct {
	labOptions
	outputOptions
	lab lab.Options
}

func newLabUpCommand(s *terminal.Streams) *cobra.Command {
	o := labUpOptions{}
	c := &cobra.Command{
		Use:   "up",
		Short: "Create a swarm",
		Long: `Create a swarm of managers and workers, and list its hosts. An earlier lab in the
same directory is removed first. After a failure or Ctrl-C, the partial lab is
removed.

Every host has the image ` + lab.TaskImage + `, which runs until it is stopped, so
that services have tasks. With --autolock the unlock key is in DIR/unlock.key.
` + exitHelp,
		Example: `  swarmdr lab up --managers 3 --workers 1 --autolock
  swarmdr lab exec m1 -- docker service create --name web --replicas 4 ` + lab.TaskImage,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := o.Validate(); err != nil {
				return err
			}
			return runLabUp(c.Context(), s, &o)
		},
	}
	o.AddFlags(c)
	return c
}

func (o *labUpOptions) AddFlags(c *cobra.Command) {
	o.labOptions.AddFlags(c)
	o.outputOptions.AddFlags(c)
	f := c.Flags()
	f.IntVar(&o.lab.Managers, "managers", 3, "`COUNT` of managers")
	f.IntVar(&o.lab.Workers, "workers", 0, "`COUNT` of workers")
	f.BoolVar(&o.lab.Autolock, "autolock", false, "lock the managers' keys")
	f.StringVar(&o.lab.Dockerd, "dockerd", "", "`PATH` of the dockerd binary (default: dockerd on PATH, then /usr/sbin/dockerd)")
	f.StringVar(&o.lab.Subnet, "subnet", lab.DefaultSubnet, "IPv4 `NETWORK` of the hosts")
	f.BoolVar(&o.lab.KeepOnError, "keep-on-error", false, "keep the partial lab if a step fails")
}

func (o *labUpOptions) Validate() error {
	if err := o.outputOptions.Validate(); err != nil {
		return err
	}
	if o.lab.Managers == 0 {
		return usagef("--managers must be at least 1")
	}
	if err := o.lab.Validate(); err != nil {
		return host.UsageError{Err: err}
	}
	return nil
}

func runLabUp(ctx context.Context, s *terminal.Streams, o *labUpOptions) error {
	o.lab.Dir = o.dir
	if s.Terminal {
		o.lab.Report = printLines(s.Err)
	}
	l, err := lab.Up(ctx, o.lab)
	if err != nil {
		return err
	}
	return printLab(s, l.List(ctx), o.json())
}
