package cli

import (
	"github.com/spf13/cobra"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func newRecoverStatusCommand(s *terminal.Streams) *cobra.Command {
	cfg, out := configOptions{}, outputOptions{}
	c := &cobra.Command{
		Use:     "status",
		Short:   "Show how far the newest recovery on this manager got",
		Long:    "Show the steps of the newest recovery on this manager, which of them are done,\nand where the old directory is.\n" + exitHelp,
		Example: "  swarmdr recover status",
		Args:    cobra.NoArgs,
		RunE: func(this *cobra.Command, _ []string) error {
			if err := out.Validate(); err != nil {
				return err
			}
			c, err := cfg.Load()
			if err != nil {
				return err
			}
			j, err := recovery.OpenJournal(c.StateDir)
			if err != nil {
				return err
			}
			if out.json() {
				return terminal.WriteJSON(s.Out, j)
			}
			return printJournal(s.Out, j, flagsAgain(this, newRecoverRollbackCommand(s)))
		},
	}
	cfg.AddFlags(c)
	out.AddFlags(c)
	return c
}
