package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func newRecoverStatusCommand(s *terminal.Streams) *cobra.Command {
	o := hostOptions{}
	out := outputOptions{}
	c := &cobra.Command{
		Use:     "status",
		Short:   "Show the progress of the latest recovery on this manager",
		Long:    "Show the steps of the latest recovery on this manager, which of them are done,\nand where the old directory is.\n" + exitHelp,
		Example: "  swarmdr recover status",
		Args:    cobra.NoArgs,
	}
	c.RunE = o.hostRun(s, out.Validate, func(_ context.Context, h *host.Host, _ []string) error {
		if e := readEnding(h.Config.StateDir); e != nil && e.Error != "" && !out.json() {
			e.print(s.Err, s.ErrScreen)
		}
		j, err := recovery.OpenJournal(h.Config.StateDir)
		if err != nil {
			return err
		}
		if j.Undo == nil && !out.json() {
			defer printContinueHint(s, h.Config.StateDir)
		}
		return printJournal(s, j, repeatFlags(c, newRecoverRollbackCommand(s)), journalFormat{json: out.json()})
	})
	o.AddFlags(c, configOnly)
	out.AddFlags(c)
	return c
}
