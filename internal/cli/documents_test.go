package cli

import (
	_ "embed"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/schedules"
)

var rewrite = flag.Bool("rewrite", false, "rewrite docs/cli.md and docs/config.md from the code")

// TestDocuments checks that docs/cli.md and docs/config.md match the code.
func TestDocuments(t *testing.T) {
	for path, want := range map[string]string{
		"../../docs/cli.md":    cliDocument(testTree(t)),
		"../../docs/config.md": configDocument(),
	} {
		if *rewrite {
			require.NoError(t, os.WriteFile(path, []byte(want), 0o644))
		}
		got, err := os.ReadFile(path)
		if err != nil || string(got) != want {
			t.Errorf("%s is out of date (%v): go test ./internal/cli -run TestDocuments -rewrite", path, err)
		}
	}
}

const cliPreface = `# The command line

<!-- This file is written by: go test ./internal/cli -run TestDocuments -rewrite -->

This page has the ` + "`--help`" + ` text of every command. Results go to stdout, and everything else
to stderr. The output of ` + "`-o json`" + ` only gains fields. Every command takes ` + "`--verbose`" + `, which logs
each step to stderr. ` + "`swarmdr completion`" + ` prints completions for bash, zsh, fish and PowerShell.

| Command | Description |
|---|---|
`

const cliCodes = `
## Exit codes

A command exits with one of these codes, unless its section lists others:
`

func cliDocument(root *cobra.Command) string {
	var b strings.Builder
	b.WriteString(cliPreface)
	all := commands(root)
	for _, c := range all {
		anchor := strings.ReplaceAll(c.CommandPath(), " ", "-")
		fmt.Fprintf(&b, "| [%s](#%s) | %s |\n", c.CommandPath(), anchor, c.Short)
	}
	b.WriteString(cliCodes)
	writeBlock(&b, "text", codesOf(exitHelp))
	page := cliPage{Builder: &b, shared: sharedFlags(all), paragraphs: map[string]string{}}
	b.WriteString("\n## Shared flags\n\nThe section of a command names those that it takes.\n")
	writeBlock(&b, "text", page.shared.FlagUsages())
	for _, c := range all {
		page.writeCommand(c)
	}
	return b.String()
}

// cliPage prints once what several commands share.
type cliPage struct {
	*strings.Builder
	shared *pflag.FlagSet
	// paragraphs has the link to the first command with each paragraph.
	paragraphs map[string]string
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

func (p cliPage) writeText(c *cobra.Command, text string) {
	var links []string
	for paragraph := range strings.SplitSeq(text, "\n\n") {
		if link := p.paragraphs[paragraph]; link != "" {
			links = append(links, link)
			continue
		}
		p.paragraphs[paragraph] = fmt.Sprintf("[%s](#%s)", c.CommandPath(), strings.ReplaceAll(c.CommandPath(), " ", "-"))
		fmt.Fprintf(p, "\n%s\n", paragraph)
	}
	if len(links) > 0 {
		fmt.Fprintf(p, "\nSee also %s.\n", strings.Join(slices.Compact(links), " and "))
	}
}

func (p cliPage) writeFlags(c *cobra.Command) {
	own, named := pflag.NewFlagSet("", pflag.ContinueOnError), []string{}
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if shared := p.shared.Lookup(f.Name); shared != nil && describeFlag(shared) == describeFlag(f) {
			named = append(named, "`--"+f.Name+"`")
		} else if f.Name != "help" {
			own.AddFlag(f)
		}
	})
	writeBlock(p.Builder, "text", c.UseLine()+"\n"+own.FlagUsages())
	if len(named) > 0 {
		fmt.Fprintf(p, "\n[Shared flags](#shared-flags): %s\n", strings.Join(named, ", "))
	}
}

func (p cliPage) writeCommand(c *cobra.Command) {
	b := p.Builder
	what, codes := splitHelp(c)
	fmt.Fprintf(b, "\n## %s\n", c.CommandPath())
	p.writeText(c, what)
	c.InitDefaultHelpFlag()
	p.writeFlags(c)
	if own := codesOf(codes); own != "" && own != codesOf(exitHelp) {
		title, _, _ := strings.Cut(codes, "\n")
		fmt.Fprintf(b, "\n%s\n", title)
		writeBlock(b, "text", own)
	}
	b.WriteString("\nExamples:\n")
	var examples strings.Builder
	for line := range strings.Lines(c.Example) {
		examples.WriteString(strings.TrimPrefix(line, "  "))
	}
	writeBlock(b, "sh", examples.String())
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

const readyPreface = `
## Schedules that are ready to use

` + "`swarmdr config reference --schedules`" + ` prints these schedules. schedules/README.md explains when
each one runs.
`

func configDocument() string {
	var b strings.Builder
	b.WriteString(configPreface)
	writeBlock(&b, "yaml", config.Reference())
	b.WriteString(readyPreface)
	writeBlock(&b, "yaml", schedules.Ready())
	return b.String()
}
