// Package cli is swarmdr's command line. A command parses its flags, makes one call to a
// package below, and prints the result. Only this package turns errors into hints and exit
// codes. Files are named after their command.
package cli

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// Main runs one command line and returns the exit code of the process.
func Main(args []string, streams *terminal.Streams) int {
	adoptModuleVersion()
	s := streams.Safe()
	s.OpenErrorFile()
	root := newRootCommand(s)
	addCompletions(root)
	root.SetArgs(args)
	ctx, stop := signal.NotifyContext(context.Background(), exitSignals(root, args)...)
	defer stop()
	ran := false
	noteRuns(root, &ran)
	c, err := root.ExecuteContextC(ctx)
	if err == nil {
		return exitOK
	}
	if !ran {
		err = explainUsage(root, args, err)
	}
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		err = interrupted(err)
	}
	report(s, withFlagHint(c, err))
	return exitCodeOf(c, err)
}

// exitSignals returns the signals that stop a command. They include SIGHUP, except under
// nohup and in the agent, which reloads its configuration instead. A run ignores it once it is confirmed.
func exitSignals(root *cobra.Command, args []string) []os.Signal {
	all := []os.Signal{syscall.SIGINT, syscall.SIGTERM}
	c, _, err := root.Find(args)
	if signal.Ignored(syscall.SIGHUP) || (err == nil && c.CommandPath() == "swarmdr agent") {
		return all
	}
	return append(all, syscall.SIGHUP)
}

// noteRuns sets ran once any command below c runs: an error before that is a usage
// error, whichever part of cobra found it.
func noteRuns(c *cobra.Command, ran *bool) {
	for _, sub := range c.Commands() {
		noteRuns(sub, ran)
	}
	run := c.RunE
	if run == nil {
		return
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		*ran = true
		return run(c, args)
	}
}

// Command returns the tree of all commands, for man pages and completions.
func Command() *cobra.Command { return newRootCommand(&terminal.Streams{}) }

func newRootCommand(s *terminal.Streams) *cobra.Command {
	root := &cobra.Command{
		Use:   "swarmdr",
		Short: "Back up and recover a Docker Swarm and the data of its services",
		Long: `swarmdr backs up a Docker Swarm: the state of its managers, and the volumes and images
of its services. It watches the quorum and the backups, and recovers lost hosts with their data.

Begin with "swarmdr setup". "swarmdr status" shows what is protected and what is wrong.
After a loss, run "swarmdr recover plan".`,
		DisableSuggestions: true, // see suggestCommand
		SilenceErrors:      true,
		SilenceUsage:       true,
		PersistentPreRun: func(c *cobra.Command, _ []string) {
			if token, _ := c.Flags().GetString("confirm"); token != "" {
				s.SurviveHangup()
			}
			slog.SetDefault(s.Logger())
			printTimes(s.Err, c)
		},
	}
	root.SetIn(s.In)
	root.SetOut(s.Out)
	root.SetErr(s.Err)
	root.SetHelpFunc(printHelp)
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return host.UsageError{Err: err} })
	root.PersistentFlags().BoolVarP(&s.Verbose, "verbose", "v", false, "show more detail, and log each step to stderr")
	addVersionFlag(root)
	addGroup(root, "Everyday commands", newStatusCommand(s), newQuorumCommand(s), newServicesCommand(s), newBackupCommand(s), newSnapshotCommand(s), newVolumeCommand(s))
	addGroup(root, "Recovery", newRunbookCommand(s), newRecoverCommand(s), newLogCommand(s))
	addGroup(root, "Rehearsal", newDrillCommand(s), newLabCommand(s))
	addGroup(root, "Setup and keys", newSetupCommand(s), newConfigCommand(s), newStoreCommand(s), newKitCommand(s), newKeyCommand(s))
	addGroup(root, "Automation and monitoring", newAgentCommand(s), newAutopilotCommand(s), newShipCommand(s), newMetricsCommand(s), newNotifyCommand(s))
	root.AddCommand(newVersionCommand(s), newGuardCommand(s), newDrillHostCommand(s))
	return root
}

// addGroup adds commands that the help lists under one title.
func addGroup(parent *cobra.Command, title string, commands ...*cobra.Command) {
	parent.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, c := range commands {
		c.GroupID = title
	}
	parent.AddCommand(commands...)
}

// group is a command that only contains subcommands. It shows its help, and refuses an unknown
// name below it.
func group(use, short string, commands ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{
		Use:   use,
		Short: short,
		Args:  cobra.NoArgs,
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(commands...)
	return c
}
