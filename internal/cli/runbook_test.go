package cli

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/swarmdr/swarmdr/docs/runbooks"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// TestRunbookCommands: what stands in backquotes and begins with swarmdr is a
// command of ours with flags that it has, in sentences too, which no test runs.
func TestRunbookCommands(t *testing.T) {
	code := regexp.MustCompile("`(swarmdr [^`]+)`")
	block := regexp.MustCompile("(?s)```sh\n(.*?)```")
	begin := regexp.MustCompile("(?m)^swarmdr .*$")
	checked := 0
	for _, name := range runbooks.Names() {
		r, err := runbooks.Read(name)
		require.NoError(t, err)
		text, _ := r.Fill(map[string]string{
			"MANAGERS": "--manager m1=x", "SERVING": "--manager m2=x", "OTHERS": "--manager m3=x", "NEWADDRESSES": "--manager-addr m1=10.0.0.1",
		})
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

// TestRunbookWords: what is put into commands is what a shell and ssh take, and no
// manager is called lost because it does not answer.
func TestRunbookWords(t *testing.T) {
	w := runbookWords{values: configuredWords(config.Config{
		Recipients: []string{"age1abc", "ssh-ed25519 AAAA me"}, Drill: config.Drill{IdentityFile: "/root/identity.txt"},
	})}
	w.addManagers([]health.Member{
		{Hostname: "m1", Addr: "[fd00::1]:2377", Reach: "unreachable"},
		{Hostname: "m2", Addr: "10.0.0.2:2377", Reach: "reachable"},
	})
	for name, want := range map[string]string{
		"LOST": "", "MANAGERS": "--manager m1=ssh://root@[fd00::1]", "SERVING": "--manager m2=ssh://root@10.0.0.2",
		"OTHERS":    "--manager m1=ssh://root@[fd00::1] --manager m2=ssh://root@10.0.0.2",
		"RECIPIENT": "age1abc --recipient 'ssh-ed25519 AAAA me'", "IDENTITY": "/root/identity.txt",
	} {
		if got := w.values[name]; got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}

func checkRunbookCommand(t *testing.T, runbook, line string) {
	t.Helper()
	line, _, _ = strings.Cut(line, " # ")
	line, _, _ = strings.Cut(line, " | ")
	line, _, _ = strings.Cut(line, " > ")
	c, rest, err := testTree(t).Find(shellWords(line)[1:])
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
