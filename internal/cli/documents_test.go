package cli

import (
	_ "embed"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/schedules"
)

var rewrite = flag.Bool("rewrite", false, "rewrite docs/cli.md and docs/config.md from the code")

// TestDocuments: docs/cli.md and docs/config.md are what the code says.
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
			t.Errorf("%s is not what the code says (%v): go test ./internal/cli -run TestDocuments -rewrite", path, err)
		}
	}
}

const cliPreface = `# The command line

Every command, as ` + "`--help`" + ` explains it. stdout is the answer, stderr everything
else; ` + "`-o json`" + ` only ever grows. Every command takes ` + "`--verbose`" + `, which logs what is
done to stderr, and ` + "`--help`" + `. Completions come from ` + "`swarmdr completion`" + `, for bash, zsh,
fish and powershell.

This file is written by ` + "`go test ./internal/cli -run TestDocuments -rewrite`" + `.

| Command | What it does |
|---|---|
`

const cliCodes = `
## Exit codes

Unless its own are named, a command ends with one of these:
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
	for _, c := range all {
		writeCommand(&b, c)
	}
	return b.String()
}

func writeCommand(b *strings.Builder, c *cobra.Command) {
	what, codes := splitHelp(c)
	fmt.Fprintf(b, "\n## %s\n\n%s\n", c.CommandPath(), what)
	writeBlock(b, "text", c.UseLine())
	c.InitDefaultHelpFlag()
	writeBlock(b, "text", c.LocalFlags().FlagUsages())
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

// codesOf leaves out the line above the codes.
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

` + "`/etc/swarmdr/config.yaml`" + `, another file with ` + "`--config`" + ` or ` + "`$SWARMDR_CONFIG`" + `. A field
that is not known, or not of its kind, is refused with its line; ` + "`swarmdr config check`" + `
tells all that is wrong, and ` + "`swarmdr config reference`" + ` prints what is here. Lengths
of time are written as 90s, 5m, 1d12h, 2w or 1y, sizes as 512KiB, 10MB or 1.5GiB: see
[times, durations and sizes](times.md).

This file is written by ` + "`go test ./internal/cli -run TestDocuments -rewrite`" + `.

` + configGuide + `
## Every field
`

const readyPreface = `
## Schedules that are ready to use

As ` + "`swarmdr config reference --schedules`" + ` prints them. schedules/README.md tells when
a slot comes.
`

func configDocument() string {
	var b strings.Builder
	b.WriteString(configPreface)
	writeBlock(&b, "yaml", config.Reference())
	b.WriteString(readyPreface)
	writeBlock(&b, "yaml", schedules.Ready())
	return b.String()
}
