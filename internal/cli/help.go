package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// printHelp writes what a command does and how to call it. Exit codes and examples come
// last, where a reader in a hurry looks.
func printHelp(c *cobra.Command, _ []string) {
	what, codes := splitHelp(c)
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n\nUsage:\n  %s\n", what, synopsis(c))
	rest := "Commands"
	for _, g := range c.Groups() {
		printCommands(&b, c, g)
		rest = "Other commands"
	}
	printCommands(&b, c, &cobra.Group{Title: rest})
	if c.HasAvailableLocalFlags() {
		fmt.Fprintf(&b, "\nFlags:\n%s", c.LocalFlags().FlagUsages())
	}
	if c.HasAvailableInheritedFlags() {
		fmt.Fprintf(&b, "\nGlobal flags:\n%s", c.InheritedFlags().FlagUsages())
	}
	if codes != "" {
		fmt.Fprintf(&b, "\n%s\n", codes)
	}
	if c.HasExample() {
		fmt.Fprintf(&b, "\nExamples:\n%s\n", c.Example)
	}
	fmt.Fprint(c.OutOrStdout(), b.String())
}

// printCommands lists the subcommands of c in a group. It prints nothing for an empty group.
func printCommands(b *strings.Builder, c *cobra.Command, g *cobra.Group) {
	title := "\n" + g.Title + ":\n"
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() && sub.GroupID == g.ID {
			fmt.Fprintf(b, "%s  %-12s %s\n", title, sub.Name(), sub.Short)
			title = ""
		}
	}
}

func synopsis(c *cobra.Command) string {
	switch {
	case !c.HasAvailableSubCommands():
		return c.UseLine()
	case isRunnable(c):
		return c.UseLine() + " | " + c.CommandPath() + " COMMAND"
	}
	return c.CommandPath() + " COMMAND"
}

// isRunnable reports whether a command can be run: a group has no example.
func isRunnable(c *cobra.Command) bool { return c.HasExample() }

func splitHelp(c *cobra.Command) (what, codes string) {
	what = c.Long
	if what == "" {
		what = c.Short
	}
	if at := strings.LastIndex(what, "\nExit codes"); at >= 0 {
		what, codes = what[:at], what[at:]
	}
	return strings.TrimSpace(what), strings.TrimSpace(codes)
}
