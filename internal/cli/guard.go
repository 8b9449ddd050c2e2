package cli

import (
	"context"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// newGuardCommand returns the watchdog of a cold backup. It starts dockerd if the backup dies and
// leaves its record of a stopped dockerd behind.
func newGuardCommand(s *terminal.Streams) *cobra.Command {
	o := hostOptions{}
	once := false
	inUnit := false
	c := &cobra.Command{
		Use:    "guard",
		Short:  "Start dockerd again if the backup that stopped it was killed",
		Hidden: true,
		Args:   cobra.NoArgs,
		PreRun: func(*cobra.Command, []string) {
			if !inUnit {
				return
			}
			if err := dockerd.ImportEnvironment(s.In); err != nil {
				fmt.Fprintln(s.Err, err) // dockerd can start without the environment
			}
			_ = os.Chdir(os.Getenv("PWD")) // it may exist only in the sandbox of the backup
		},
		RunE: o.hostRun(s, nil, func(ctx context.Context, h *host.Host, _ []string) error { return h.RunGuard(ctx, once) }),
	}
	o.AddFlags(c, withEngine|withKey)
	c.Flags().BoolVar(&once, "once", false, "try once: systemd then starts the agent, which keeps trying")
	c.Flags().BoolVar(&inUnit, "in-unit", false, "read the environment of the backup from stdin")
	return c
}
