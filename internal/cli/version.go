package cli

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// version is set at link time: -ldflags "-X …/internal/cli.version=1.2.3".
var version = noVersion

const noVersion = "dev"

// adoptModuleVersion sets the version after `go install`, which passes no flags to the linker. In a checkout, Go makes
// a version that ends with the commit.
func adoptModuleVersion() {
	if info, ok := debug.ReadBuildInfo(); ok && version == noVersion && strings.HasPrefix(info.Main.Version, "v") {
		version = info.Main.Version
	}
}

func versionLine() string { return fmt.Sprintf("swarmdr %s (%s)\n", version, runtime.Version()) }

// addVersionFlag does without cobra's own flag, which needs a template for this output.
func addVersionFlag(root *cobra.Command) {
	isSet := root.Flags().Bool("version", false, "print the version")
	root.RunE = func(c *cobra.Command, _ []string) error {
		if !*isSet {
			return c.Help()
		}
		_, err := fmt.Fprint(c.OutOrStdout(), versionLine())
		return err
	}
}

func newVersionCommand(s *terminal.Streams) *cobra.Command {
	out := outputOptions{}
	c := &cobra.Command{
		Use:     "version",
		Short:   "Print the version",
		Long:    "Print the version and the Go release it was built with.\n" + exitHelp,
		Example: "  swarmdr version",
		Args:    cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if err := out.Validate(); err != nil {
				return err
			}
			if out.json() {
				return terminal.WriteJSON(s.Out, map[string]string{"version": version, "go": runtime.Version()})
			}
			_, err := fmt.Fprint(s.Out, versionLine())
			return err
		},
	}
	out.AddFlags(c)
	return c
}
