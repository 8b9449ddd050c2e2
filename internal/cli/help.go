package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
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
	printFlags(&b, c)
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

// purposesKey is the annotation that groupFlagsBy sets.
const purposesKey = "flag purposes"

// groupFlagsBy makes the help list flags by purpose. Each line has a title, a colon, and the names of its flags.
func groupFlagsBy(c *cobra.Command, purposes string) {
	c.Annotations = map[string]string{purposesKey: strings.TrimSpace(purposes)}
}

func printFlags(b *strings.Builder, c *cobra.Command) {
	isListed := map[string]bool{}
	rest := "Flags"
	for line := range strings.Lines(c.Annotations[purposesKey]) {
		title, names, _ := strings.Cut(line, ":")
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		flags.SortFlags = false
		for name := range strings.FieldsSeq(names) {
			flags.AddFlag(c.LocalFlags().Lookup(name))
			isListed[name] = true
		}
		fmt.Fprintf(b, "\n%s:\n%s", strings.TrimSpace(title), flags.FlagUsages())
		rest = "Other flags"
	}
	others := pflag.NewFlagSet("", pflag.ContinueOnError)
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if !isListed[f.Name] {
			others.AddFlag(f)
		}
	})
	if others.HasAvailableFlags() {
		fmt.Fprintf(b, "\n%s:\n%s", rest, others.FlagUsages())
	}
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
