package cli

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/swarmdr/swarmdr/docs/runbooks"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestRunbookCommands checks that each swarmdr command in backquotes exists, with its flags. This
// includes commands in prose, which no test runs.
func TestRunbookCommands(t *testing.T) {
	tier.Need(t, tier.Quick)
	code := regexp.MustCompile("`(swarmdr [^`]+)`")
	block := regexp.MustCompile("(?s)```sh\n(.*?)```")
	begin := regexp.MustCompile("(?m)^swarmdr .*$")
	example := regexp.MustCompile("(?s)```text\n.*?```")
	checked := 0
	for _, name := range runbooks.Names() {
		r, err := runbooks.Read(name)
		require.NoError(t, err)
		text, _ := r.Fill(map[string]string{
			"MANAGERS": "--manager m1=x", "SERVING": "--manager m2=x", "OTHERS": "--manager m3=x", "NEWADDRESSES": "--manager-addr m1=10.0.0.1",
			"INDEX": "17", "TIMESTAMP": "2026-11-20T03:00:00Z",
		})
		text = example.ReplaceAllString(text, "")
		var lines []string
		for _, m := range block.FindAllStringSubmatch(text, -1) {
			lines = append(lines, begin.FindAllString(m[1], -1)...)
		}
		for _, m := range code.FindAllStringSubmatch(text, -1) {
			lines = append(lines, strings.Join(strings.Fields(m[1]), " "))
		}
		for _, line := range lines {
			checkRunbookCommand(t, name, line)
		}
		checked += len(lines)
	}
	if checked < 30 {
		t.Errorf("%d commands", checked)
	}
}

func checkRunbookCommand(t *testing.T, runbook, line string) {
	t.Helper()
	line, _, _ = strings.Cut(line, " # ")
	line, _, _ = strings.Cut(line, " | ")
	line, _, _ = strings.Cut(line, " > ")
	c, rest, err := testTree(t).Find(splitShellLine(line)[1:])
	if err == nil {
		err = c.ParseFlags(rest)
	}
	if required := (*pflag.ValueRequiredError)(nil); errors.As(err, &required) {
		return // a sentence names the flag alone
	}
	if err != nil {
		t.Errorf("%s: %s: %v", runbook, line, err)
		return
	}
	if args := c.Flags().Args(); c.HasSubCommands() && len(args) > 0 {
		t.Errorf("%s: %s: there is no command %s", runbook, line, args[0])
	}
}
