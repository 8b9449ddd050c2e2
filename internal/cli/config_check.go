package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/agent/configcheck"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

type configCheckOptions struct {
	hostOptions
	outputOptions
}

func newConfigCheckCommand(s *terminal.Streams) *cobra.Command {
	o := configCheckOptions{}
	c := &cobra.Command{
		Use:   "check [FILE]",
		Short: "Check a configuration without doing anything",
		Long: `Check a configuration file, and print each problem with its line: fields that do
not exist, cron lines and time zones, the commands of schedules, stores, public
keys, retention, the URLs of notifications. It also reads unlock_key_file,
drill.identity_file and notify.urls_file, and looks for the age plugins that the keys
need. It runs no command and asks no host.
` + exitHelp,
		Example: `  swarmdr config check
  swarmdr config check /etc/swarmdr/config.yaml.new -o json`,
		Args:    cobra.MaximumNArgs(1),
		PreRunE: func(*cobra.Command, []string) error { return o.outputOptions.Validate() },
		RunE: func(_ *cobra.Command, args []string) error {
			if len(args) == 1 {
				o.ConfigFile = args[0]
			}
			return runConfigCheck(s, &o)
		},
	}
	o.hostOptions.AddFlags(c, configOnly)
	o.outputOptions.AddFlags(c)
	return c
}

// checkedConfig is the output of `config check`.
type checkedConfig struct {
	File     string           `json:"file"`
	Good     bool             `json:"good"`
	Problems []config.Problem `json:"problems"`
}

func runConfigCheck(s *terminal.Streams, o *configCheckOptions) error {
	_, err := config.Load(o.ConfigPath(), append(configChecks(), configcheck.Resources(s.Err)...)...)
	found := (*config.Error)(nil)
	if err != nil && !errors.As(err, &found) {
		return host.UsageError{Err: err}
	}
	answer := checkedConfig{File: o.ConfigPath(), Good: err == nil, Problems: []config.Problem{}}
	if found != nil {
		answer.Problems = found.Problems
	}
	if err := answer.print(s, o.json()); err != nil {
		return err
	}
	if !answer.Good {
		return exitStatus{exitUsage}
	}
	return nil
}

func (a *checkedConfig) print(s *terminal.Streams, asJSON bool) error {
	if asJSON {
		return terminal.WriteJSON(s.Out, a)
	}
	for _, p := range a.Problems {
		fmt.Fprintln(s.Out, sanitize.Text(p.String()))
	}
	if a.Good {
		fmt.Fprintf(s.Out, "%s: good\n", sanitize.Text(a.File))
	}
	return nil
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
