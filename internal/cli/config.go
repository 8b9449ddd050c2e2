package cli

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/schedules"
)

func newConfigCommand(s *terminal.Streams) *cobra.Command {
	return group("config", "Check, show and explain the configuration", newConfigCheckCommand(s), newConfigShowCommand(s), newConfigReferenceCommand(s))
}

func newConfigReferenceCommand(s *terminal.Streams) *cobra.Command {
	ready := false
	c := &cobra.Command{
		Use:   "reference",
		Short: "Print a configuration that explains each field",
		Long: `Print a configuration with every field, its purpose, and its default or an example.
The output is a valid configuration. --schedules prints ready-made schedules to add
to the configuration.
` + exitHelp,
		Example: `  swarmdr config reference
  swarmdr config reference --schedules`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			text := config.Reference()
			if ready {
				text = schedules.Ready()
			}
			_, err := fmt.Fprint(s.Out, text)
			return err
		},
	}
	c.Flags().BoolVar(&ready, "schedules", false, "print schedules that are ready to use")
	return c
}
