package cli

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/agent/schedule"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/report/notify"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

type configCheckOptions struct {
	configOptions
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
drill.identity_file and notify.urls_file. It runs no command and asks no host.
` + exitHelp,
		Example: `  swarmdr config check
  swarmdr config check /etc/swarmdr/config.yaml.new -o json`,
		Args:    cobra.MaximumNArgs(1),
		PreRunE: func(*cobra.Command, []string) error { return o.outputOptions.Validate() },
		RunE: func(_ *cobra.Command, args []string) error {
			if len(args) == 1 {
				o.Path = args[0]
			}
			return runConfigCheck(s, &o)
		},
	}
	o.configOptions.AddFlags(c)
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
	_, err := config.Load(o.ConfigPath(), append(configChecks(), checkServices, checkFiles(s.Err))...)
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

// configChecks are the checks of a configuration for an agent. Other commands skip
// them: a wrong cron line must not prevent a recovery.
func configChecks() []config.Check {
	return []config.Check{checkSchedules, checkStores, checkRetention, checkKeys, checkNotify}
}

func checkSchedules(c *config.Config, wrong func(field, text string)) {
	for i, s := range c.Schedules {
		at := fmt.Sprintf("schedules[%d].", i)
		if _, err := schedule.Parse("@daily", s.Zone); err != nil {
			wrong(at+"zone", err.Error())
		} else if s.Cron != "" {
			checkCron(s, at, wrong)
		}
		if len(s.Run) == 0 {
			continue
		}
		if err := checkRun(s.Run); err != nil {
			wrong(at+"run", err.Error())
		}
	}
}

// checkCron refuses a jitter so long that runs would overtake each other.
func checkCron(s config.Schedule, at string, wrong func(field, text string)) {
	line, err := schedule.Parse(s.Cron, s.Zone)
	if err != nil {
		wrong(at+"cron", err.Error())
		return
	}
	shortest, _ := line.Gaps(time.Now())
	if jitter := time.Duration(s.Jitter); jitter > 0 && jitter >= shortest {
		wrong(at+"jitter", fmt.Sprintf("%s is as long as the time between two runs, %s", s.Jitter, config.Duration(shortest)))
	}
}

func checkStores(c *config.Config, wrong func(field, text string)) {
	for i, store := range c.Stores {
		if _, err := host.OpenStore(store); err != nil {
			wrong(fmt.Sprintf("stores[%d]", i), err.Error())
		}
	}
}

func checkRetention(c *config.Config, wrong func(field, text string)) {
	r := c.Retention
	counts := map[string]int{"last": r.Last, "hourly": r.Hourly, "daily": r.Daily, "weekly": r.Weekly, "monthly": r.Monthly, "yearly": r.Yearly}
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		if counts[name] < 0 {
			wrong("retention."+name, fmt.Sprintf("%d: want 0 or more; to keep all, give a large number", counts[name]))
		}
	}
}

func checkKeys(c *config.Config, wrong func(field, text string)) {
	if c.Shipping.Every > 0 && len(c.Recipients) == 0 {
		wrong("shipping.every", "shipping needs recipients to seal the log to")
	}
	if _, err := snapshot.ParseRecipients(c.Recipients); errors.Is(err, snapshot.ErrMixedRecipients) {
		wrong("recipients", err.Error())
	}
	for i, name := range c.Recipients {
		if _, err := snapshot.ParseRecipients([]string{name}); err != nil {
			wrong(fmt.Sprintf("recipients[%d]", i), err.Error())
		}
	}
	for i, name := range c.TrustedSigners {
		if err := snapshot.CheckVerifiers([]string{name}); err != nil {
			wrong(fmt.Sprintf("trusted_signers[%d]", i), err.Error())
		}
	}
}

// checkNotify checks the URLs in the configuration, not those in files.
func checkNotify(c *config.Config, wrong func(field, text string)) {
	if len(c.Notify.On) == 0 {
		wrong("notify.on", "an empty list: leave it out to get all notifications, or leave out the URLs to get none")
	}
	for i, url := range c.Notify.URLs {
		if err := notify.CheckURL(url); err != nil {
			wrong(fmt.Sprintf("notify.urls[%d]", i), err.Error())
		}
	}
}
