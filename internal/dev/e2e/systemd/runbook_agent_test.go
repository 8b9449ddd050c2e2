package systemd_test

import (
	"errors"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/docs/runbooks"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestRunbookAgentDown runs the runbook's commands for the agent's host under a real systemd, with an
// invalid agent configuration. Package e2e follows the whole runbook on three managers without
// systemd.
func TestRunbookAgentDown(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	h := agentHost{startHost(t)}
	h.install(t)
	good, err := os.ReadFile(h.path("/etc/swarmdr/config.yaml"))
	require.NoError(t, err)
	h.must(t, "systemctl", "start", agentUnit)
	h.configure(t, strings.ReplaceAll(string(good), "cron: \"@yearly\"", "cron: \"* * * *\""))
	h.must(t, "systemctl", "kill", agentUnit)
	require.Eventually(t, "the agent has refused the configuration", func() error {
		if s := h.must(t, "journalctl", "--no-pager", "-u", agentUnit); !strings.Contains(s, "schedules[0].cron") {
			return errors.New("nothing in the journal")
		}
		return h.wantState(agentUnit, "activating")
	})

	codes := map[string][]int{"systemctl status": {3}, "swarmdr config check": {2, 0}, "swarmdr quorum": {1}}
	said := map[string]string{"systemctl status": "swarmdr.service", "journalctl": "schedules[0].cron"}
	lines := onTheManager(t, "agent-down")
	for _, line := range lines {
		command, want := known(codes, line), 0
		if each := codes[command]; len(each) > 0 {
			want, codes[command] = each[0], each[min(1, len(each)-1):]
		}
		if command == "swarmdr config check" && want == 0 {
			h.configure(t, string(good)) // the repair
		}
		out, err := h.run("sh", "-c", line)
		if got := exitCode(t, err); got != want {
			t.Errorf("%s: exit %d, want %d\n%s", line, got, want, out)
		}
		for command, words := range said {
			if strings.HasPrefix(line, command) && !strings.Contains(out, words) {
				t.Errorf("%s does not say %q:\n%s", line, words, out)
			}
		}
	}
	if len(lines) < 8 {
		t.Errorf("%d commands, want 8 or more", len(lines))
	}
}

// onTheManager are the commands of a runbook whose block begins with "# on
// MANAGER".
func onTheManager(t *testing.T, name string) []string {
	t.Helper()
	book, err := runbooks.Read(name)
	require.NoError(t, err)
	var lines []string
	for _, block := range regexp.MustCompile("(?s)```sh\n# on MANAGER\n(.*?)```").FindAllStringSubmatch(book.Text, -1) {
		lines = append(lines, strings.Split(strings.TrimSpace(block[1]), "\n")...)
	}
	return lines
}

func known(codes map[string][]int, line string) string {
	for command := range codes {
		if strings.HasPrefix(line, command) {
			return command
		}
	}
	return ""
}

func exitCode(t *testing.T, err error) int {
	t.Helper()
	if err == nil {
		return 0
	}
	exit := (*exec.ExitError)(nil)
	if !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return exit.ExitCode()
}
