package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/agent/configcheck"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/setup"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

func newConfigShowCommand(s *terminal.Streams) *cobra.Command {
	o := configOptions{}
	return o.command(&cobra.Command{
		Use:   "show [FILE]",
		Short: "Print the effective settings, without secrets",
		Long: `Print each setting as swarmdr understands it, with units in words. The source is a
line of the file, the default, or a variable in the environment of this command. The
agent may have a different environment. Warnings go to stderr, as in "config check".

It hides notification URLs, the user, password and query of other URLs, the arguments
of commands, and relative paths, which may be a secret in the wrong place. The output
is not a configuration file. With -o json, durations are in seconds and sizes in bytes.
` + exitHelp,
		Example: `  swarmdr config show
  swarmdr config show /etc/swarmdr/config.yaml.new -o json`,
	}, s, runConfigShow)
}

// shownConfig is the output of `config show`.
type shownConfig struct {
	File     string           `json:"file"` // empty if there is none
	Settings []config.Setting `json:"settings"`
	Warnings []config.Problem `json:"warnings"`
}

func runConfigShow(_ context.Context, s *terminal.Streams, o *configOptions) error {
	shown := shownConfig{File: o.ConfigPath()}
	text, err := readConfig(shown.File)
	if o.UsesDefaultConfig() && errors.Is(err, fs.ErrNotExist) {
		fmt.Fprintf(s.Err, "note: %s does not exist. These are the defaults.\n", shown.File)
		shown.File = ""
		err = nil
	}
	if err != nil {
		return err
	}
	if shown.Settings, err = config.Settings(shown.File, text); err != nil {
		return host.UsageError{Err: err}
	}
	shown.Warnings = append([]config.Problem{}, config.Warnings(shown.File, text, configcheck.HostWarnings, setup.UnitWarnings)...)
	if o.json() {
		return terminal.WriteJSON(s.Out, shown)
	}
	table := terminal.NewTable(s.Out, "FIELD", "SOURCE", "VALUE")
	for _, setting := range shown.Settings {
		source := setting.Source
		if setting.Line > 0 {
			source = fmt.Sprintf("line %d", setting.Line)
		}
		table.Row(setting.Field, source, setting.Text)
	}
	err = table.Flush()
	printConfigProblems(s.Err, shown.Warnings, config.Problem.Warning)
	return err
}
