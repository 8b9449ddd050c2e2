package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/agent"
	"github.com/swarmdr/swarmdr/internal/agent/configcheck"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/setup"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// configOptions are the flags of `config check` and `config show`.
type configOptions struct {
	hostOptions
	outputOptions
}

// command completes a command that takes the configuration file as its argument.
func (o *configOptions) command(c *cobra.Command, s *terminal.Streams, run func(context.Context, *terminal.Streams, *configOptions) error) *cobra.Command {
	c.Args = cobra.MaximumNArgs(1)
	c.PreRunE = func(*cobra.Command, []string) error { return o.outputOptions.Validate() }
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) == 1 {
			o.ConfigFile = args[0]
		}
		return untilSignal(c.Context(), func() error { return run(c.Context(), s, o) })
	}
	o.hostOptions.AddFlags(c, configOnly)
	o.outputOptions.AddFlags(c)
	return c
}

// untilSignal runs read-only work, and abandons it on a signal. The file may be a pipe, or have
// thousands of items to check.
func untilSignal(ctx context.Context, work func() error) error {
	done := make(chan error, 1)
	go func() { done <- work() }()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case err := <-done:
		return err
	}
}

func readConfig(path string) ([]byte, error) {
	text, err := textfile.Read(path)
	if err != nil {
		return nil, host.Usagef("read configuration: %w", err)
	}
	return text, nil
}

func newConfigCheckCommand(s *terminal.Streams) *cobra.Command {
	o := configOptions{}
	return o.command(&cobra.Command{
		Use:   "check [FILE]",
		Short: "Validate a configuration file",
		Long: `Check a configuration file, and print each problem with its line number. It checks
for unknown fields, and checks cron lines and time zones, the commands of schedules,
stores, public keys, retention and notification URLs. It also reads unlock_key_file,
drill.identity_file and notify.urls_file, and looks for the age plugins that the
keys need. It runs no command and contacts no other host. It warns while this host's
agent runs with other settings than the file has.

If the file is valid, it warns of each setting that has no effect or an ambiguous
meaning, and suggests what to write instead. Warnings do not change the exit code.
To keep such a setting without the warning, end its line with the comment
"` + config.Intended + `".
` + exitHelp,
		Example: `  swarmdr config check
  swarmdr config check /etc/swarmdr/config.yaml.new -o json`,
	}, s, runConfigCheck)
}

// checkedConfig is the output of `config check`.
type checkedConfig struct {
	File     string           `json:"file"`
	Good     bool             `json:"good"` // it may have warnings
	Problems []config.Problem `json:"problems"`
	Warnings []config.Problem `json:"warnings"`

	// ofSettings counts the warnings about single settings, which come first.
	ofSettings int
}

func runConfigCheck(ctx context.Context, s *terminal.Streams, o *configOptions) error {
	text, err := readConfig(o.ConfigPath())
	if err != nil {
		return err
	}
	cfg, err := config.Parse(o.ConfigPath(), text, append(configChecks(), configcheck.Resources(s.Err)...)...)
	answer := checkedConfig{File: o.ConfigPath(), Good: err == nil, Problems: []config.Problem{}, Warnings: []config.Problem{}}
	if found, ok := errors.AsType[*config.Error](err); ok {
		answer.Problems = found.Problems
	} else {
		answer.Warnings = append(answer.Warnings, config.Warnings(answer.File, text, configcheck.HostWarnings, setup.UnitWarnings)...)
		answer.ofSettings = len(answer.Warnings)
		answer.addFileWarnings(ctx, cfg)
	}
	if err := answer.print(s, o.json()); err != nil {
		return err
	}
	if !answer.Good {
		return exitStatus{exitUsage}
	}
	return nil
}

// addFileWarnings adds the warnings that no comment turns off.
func (a *checkedConfig) addFileWarnings(ctx context.Context, cfg config.Config) {
	warn := func(text string) { a.Warnings = append(a.Warnings, config.Problem{File: a.File, Text: text}) }
	switch u := agent.FindUnloaded(ctx, cfg, a.File); {
	case cfg.IsDefault() && u != nil:
		warn("The file sets nothing. The agent still runs with the settings in " + filepath.Join(cfg.StateDir, agent.ConfigCopy) + ", so copy them from there.")
	case cfg.IsDefault():
		warn("The file sets nothing, so a host that uses it is not set up. `swarmdr setup` writes the settings.")
	case u != nil && len(u.Fields) > 0:
		warn(u.Warning())
	}
}

func (a *checkedConfig) print(s *terminal.Streams, asJSON bool) error {
	if asJSON {
		return terminal.WriteJSON(s.Out, a)
	}
	printConfigProblems(s.Out, a.Problems, config.Problem.String)
	printConfigProblems(s.Out, a.Warnings, config.Problem.Warning)
	count := words.Count(len(a.Warnings), "warning", "warnings")
	switch {
	case a.ofSettings > 0:
		fmt.Fprintf(s.Out, "%s: valid, with %s. To keep a setting as it is, end its line with %q.\n", sanitize.Text(a.File), count, config.Intended)
	case len(a.Warnings) > 0:
		fmt.Fprintf(s.Out, "%s: valid, with %s.\n", sanitize.Text(a.File), count)
	case a.Good:
		fmt.Fprintf(s.Out, "%s: good\n", sanitize.Text(a.File))
	}
	return nil
}

func printConfigProblems(w io.Writer, problems []config.Problem, format func(config.Problem) string) {
	const maxLines = 100
	for _, p := range problems[:min(len(problems), maxLines)] {
		fmt.Fprintln(w, sanitize.Text(format(p)))
	}
	if more := len(problems) - maxLines; more > 0 {
		fmt.Fprintf(w, "and %d more: use -o json to list all\n", more)
	}
}

// configWarnings returns the warnings for the file that a host has loaded. A pipe cannot be read again.
func configWarnings(h *host.Host) []config.Problem {
	path := h.Options().ConfigPath()
	if !textfile.IsRegular(path) {
		return nil
	}
	text, err := textfile.Read(path)
	if err != nil {
		return nil
	}
	return config.Warnings(path, text, configcheck.HostWarnings, setup.UnitWarnings)
}

// configChecks are the checks of a configuration for an agent.
func configChecks() []config.Check { return append(configcheck.Values(), checkRuns) }

// checkRuns checks the command lines of the schedules.
func checkRuns(c *config.Config, wrong func(field, text string)) {
	for i, s := range c.Schedules {
		if len(s.Run) == 0 {
			continue
		}
		if err := checkRun(s.Run); err != nil {
			wrong(fmt.Sprintf("schedules[%d].run", i), err.Error())
		}
	}
}
