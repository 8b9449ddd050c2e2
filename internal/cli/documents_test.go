package cli

import (
	"cmp"
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/scenario"
)

// TestDocuments checks that docs/cli.md and docs/config.md match the code.
func TestDocuments(t *testing.T) {
	scenario.Golden(t, "../../docs/cli.md", cliDocument(testTree(t)))
	scenario.Golden(t, "../../docs/config.md", configDocument())
}

const cliPreface = `# The command line

<!-- This file is written by: go test ./internal/cli -run TestDocuments -rewrite -->

This reference has the flags, exit codes and examples of every command. **For the full description of a
command, run ´swarmdr COMMAND --help´**, or read its man page, such as ´man swarmdr-recover-plan´.

Results go to stdout, and everything else to stderr. The output of ´-o json´ only gains fields. Every
command takes ´--verbose´, which logs each step to stderr. ´swarmdr completion´ prints completions for
bash, zsh, fish and PowerShell.

| Command | Subcommands | Explained in |
|---|---|---|
`

const cliCodes = `
## Exit codes

The section of a command lists the codes that it adds, or that have another meaning there.
`

const cliShared = `
## Shared flags

The section of a command names the shared flags that it takes. A word such as *store* stands for all
flags of that group.
`

// cliTopics has the pages that explain each top-level command.
var cliTopics = map[string]string{
	"agent":     "[Schedules](../schedules/README.md)",
	"autopilot": "[Autopilot](autopilot.md)",
	"backup":    "[Backups](backups.md)",
	"config":    "[Configuration](config.md)",
	"drill":     "[Drills](drills.md)",
	"key":       "[Autolock](autolock.md)",
	"kit":       "[Recovery kit](kit.md)",
	"lab":       "[Lab](lab.md)",
	"log":       "[Raft log](raft-log.md), [times](times.md)",
	"metrics":   "[Metrics](metrics.md)",
	"notify":    "[Notifications](notifications.md)",
	"quorum":    "[Findings](findings.md)",
	"recover":   "[Runbooks](runbooks/README.md)",
	"runbook":   "[Runbooks](runbooks/README.md)",
	"services":  "[Services](services.md)",
	"setup":     "[Install](install.md)",
	"ship":      "[Shipping](shipping.md)",
	"snapshot":  "[Backups](backups.md#manage-snapshots)",
	"status":    "[Findings](findings.md)",
	"store":     "[Stores](stores.md), [buckets](buckets.md)",
	"volume":    "[Volumes](volumes.md)",
}

// flagGroups are the shared flags that commands take together.
var flagGroups = []struct{ name, flags string }{
	{"store", "store endpoint region credentials-file profile"},
	{"kit", "kit kit-passphrase-file"},
	{"identity", "identity identity-passphrase-file"},
	{"unlock", "unlock-key-file unlock-key-command"},
	{"recipients", "recipient recipients-file"},
	{"history", "cluster timeline"},
	{"managers", "manager tlscacert tlscert tlskey"},
	{"recovery", "accept-loss advertise-addr as behind discard-tail fenced manager-addr method new-id no-setup promote " +
		"rebalance remove replace rewind-to share-credentials skip-checks survivor verify-failover"},
}

func cliDocument(root *cobra.Command) string {
	all := commands(root)
	page := cliPage{Builder: new(strings.Builder), shared: sharedFlags(all), described: map[string]string{}}
	page.WriteString(strings.ReplaceAll(cliPreface, "´", "`"))
	page.writeIndex(all)
	page.WriteString(cliCodes)
	writeBlock(page.Builder, "text", codesOf(exitHelp))
	page.writeShared()
	for _, c := range all {
		page.writeCommand(c)
	}
	return page.String()
}

// cliPage prints once what several commands share.
type cliPage struct {
	*strings.Builder
	shared *pflag.FlagSet
	// described has the link to the first command with each flag that is not shared.
	described map[string]string
}

// writeIndex writes a row for each top-level command.
func (p cliPage) writeIndex(all []*cobra.Command) {
	tops, subcommands := map[string]string{}, map[string][]string{}
	for _, c := range all {
		path := strings.Fields(c.CommandPath())
		top, anchor := path[1], strings.Join(path, "-")
		if len(path) == 2 {
			tops[top] = fmt.Sprintf("[%s](#%s)", top, anchor)
			continue
		}
		tops[top] = cmp.Or(tops[top], top)
		subcommands[top] = append(subcommands[top], fmt.Sprintf("[%s](#%s)", strings.Join(path[2:], " "), anchor))
	}
	for _, top := range slices.Sorted(maps.Keys(tops)) {
		fmt.Fprintf(p, "| %s | %s | %s |\n", tops[top], strings.Join(subcommands[top], ", "), cliTopics[top])
	}
}

func describeFlag(f *pflag.Flag) string { return fmt.Sprint(f.Name, f.Shorthand, f.Usage, f.DefValue) }

// sharedFlags returns the most common meaning of each flag, if several commands have it.
func sharedFlags(all []*cobra.Command) *pflag.FlagSet {
	counts, best := map[string]int{}, map[string]*pflag.Flag{}
	for _, c := range all {
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			counts[describeFlag(f)]++
			if n := counts[describeFlag(f)]; n > 1 && !f.Hidden && f.Name != "help" && (best[f.Name] == nil || n > counts[describeFlag(best[f.Name])]) {
				best[f.Name] = f
			}
		})
	}
	shared := pflag.NewFlagSet("", pflag.ContinueOnError)
	for _, name := range slices.Sorted(maps.Keys(best)) {
		if short := best[name].Shorthand; short == "" || shared.ShorthandLookup(short) == nil {
			shared.AddFlag(best[name])
		}
	}
	return shared
}

func (p cliPage) writeShared() {
	p.WriteString(cliShared)
	var text strings.Builder
	grouped := map[string]bool{}
	for _, group := range flagGroups {
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		for name := range strings.FieldsSeq(group.flags) {
			flags.AddFlag(p.shared.Lookup(name))
			grouped[name] = true
		}
		fmt.Fprintf(&text, "\n%s:\n%s", group.name, flags.FlagUsages())
	}
	single := pflag.NewFlagSet("", pflag.ContinueOnError)
	p.shared.VisitAll(func(f *pflag.Flag) {
		if !grouped[f.Name] {
			single.AddFlag(f)
		}
	})
	writeBlock(p.Builder, "text", single.FlagUsages()+text.String())
}

func (p cliPage) writeFlags(c *cobra.Command) {
	own, shared := pflag.NewFlagSet("", pflag.ContinueOnError), map[string]bool{}
	var repeated []string
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		same, meaning := p.shared.Lookup(f.Name), describeFlag(f)
		switch {
		case f.Name == "help" || f.Hidden:
		case same != nil && describeFlag(same) == meaning:
			shared[f.Name] = true
		case p.described[meaning] != "":
			repeated = append(repeated, fmt.Sprintf("`--%s` as for %s", f.Name, p.described[meaning]))
		default:
			own.AddFlag(f)
			path := strings.Fields(c.CommandPath())
			p.described[meaning] = fmt.Sprintf("[%s](#%s)", strings.Join(path[1:], " "), strings.Join(path, "-"))
		}
	})
	// A usage line without arguments would only repeat the heading.
	usage := own.FlagUsages()
	if c.Use != c.Name() {
		usage = c.UseLine() + "\n" + usage
	}
	if usage != "" {
		writeBlock(p.Builder, "text", usage)
	}
	if names := append(groupFlags(shared), repeated...); len(names) > 0 {
		fmt.Fprintf(p, "\n[Shared flags](#shared-flags): %s\n", strings.Join(names, ", "))
	}
}

// groupFlags names the groups that are complete in flags, and then the remaining flags.
func groupFlags(flags map[string]bool) []string {
	var names []string
	rest := maps.Clone(flags)
	for _, group := range flagGroups {
		members := strings.Fields(group.flags)
		if slices.ContainsFunc(members, func(name string) bool { return !flags[name] }) {
			continue
		}
		names = append(names, "*"+group.name+"*")
		maps.DeleteFunc(rest, func(name string, _ bool) bool { return slices.Contains(members, name) })
	}
	for _, name := range slices.Sorted(maps.Keys(rest)) {
		names = append(names, "`--"+name+"`")
	}
	return names
}

// writeCodes writes the exit codes of a help text that differ from the common ones.
func (p cliPage) writeCodes(help string) {
	common := strings.Split(codesOf(exitHelp), "\n")
	own := slices.DeleteFunc(strings.Split(codesOf(help), "\n"), func(line string) bool { return slices.Contains(common, line) })
	if text := strings.Join(own, "\n"); text != "" {
		title, _, _ := strings.Cut(help, "\n")
		fmt.Fprintf(p, "\n%s\n", title)
		writeBlock(p.Builder, "text", text)
	}
}

func (p cliPage) writeCommand(c *cobra.Command) {
	fmt.Fprintf(p, "\n## %s\n\n%s.\n", c.CommandPath(), c.Short)
	c.InitDefaultHelpFlag()
	p.writeFlags(c)
	_, codes := splitHelp(c)
	p.writeCodes(codes)
	var examples strings.Builder
	for line := range strings.Lines(c.Example) {
		examples.WriteString(strings.TrimPrefix(line, "  "))
	}
	writeBlock(p.Builder, "sh", examples.String())
}

// codesOf returns the exit codes in a help text, without their heading.
func codesOf(help string) string {
	_, codes, _ := strings.Cut(strings.TrimSpace(help), "\n")
	return codes
}

func writeBlock(b *strings.Builder, language, text string) {
	fmt.Fprintf(b, "\n```%s\n%s\n```\n", language, strings.TrimRight(text, "\n"))
}

//go:embed testdata/config_guide.md
var configGuide string

var configPreface = `# The configuration

<!-- This file is written by: go test ./internal/cli -run TestDocuments -rewrite -->

swarmdr reads ` + "`/etc/swarmdr/config.yaml`" + `, or the file in ` + "`--config`" + ` or ` + "`$SWARMDR_CONFIG`" + `. An unknown
field or a value of the wrong type is an error, reported with its line number. ` + "`swarmdr config check`" + `
lists all problems, and ` + "`swarmdr config reference`" + ` prints the reference below. Durations are written
as 90s, 5m, 1d12h, 2w or 1y, and sizes as 512KiB, 10MB or 1.5GiB. See
[times, durations and sizes](times.md).

` + configGuide + `
## Every field
`

const configSchedules = `
## Schedules that are ready to use

` + "`swarmdr config reference --schedules`" + ` prints them. [Schedules](../schedules/README.md) explains when each one runs.
`

func configDocument() string {
	var b strings.Builder
	b.WriteString(configPreface)
	writeBlock(&b, "yaml", config.Reference())
	b.WriteString(configSchedules)
	return b.String()
}
