package systemd_test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/swarmdr/swarmdr/internal/agent/schedule"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestRealCron installs the shipped crontab under its own name on a host with Debian's cron. Each
// command must arrive intact, and cron must choose the same days as the agent. A script that records
// its arguments replaces swarmdr. TestSchedules checks that they are valid.
func TestRealCron(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	h := startHost(t)
	require.WriteFile(t, h.path("/usr/local/bin/swarmdr"), "#!/bin/sh\necho \"$(date +%F) $*\" >>/root/ran\n")
	require.NoError(t, os.Chmod(h.path("/usr/local/bin/swarmdr"), 0o755))
	commands, specs := installShippedCrontab(t, h), installDayLines(t, h)
	h.must(t, "systemctl", "start", "cron")
	require.Eventually(t, "the jobs of one minute", func() error {
		if _, err := os.Stat(h.path("/root/ran")); err != nil {
			return err
		}
		if count, _ := h.run("pgrep", "-cix", "cron"); count != "1" {
			return fmt.Errorf("cron has %s processes", count)
		}
		log, err := os.ReadFile(h.path("/root/ran"))
		if err != nil {
			return err
		}
		date, _, _ := strings.Cut(string(log), " ")
		var got []string
		for _, m := range regexp.MustCompile(date+` (.*)`).FindAllStringSubmatch(string(log), -1) {
			got = append(got, m[1])
		}
		want := slices.Concat(commands, dueOn(t, date, specs))
		slices.Sort(got)
		slices.Sort(want)
		if diff := cmp.Diff(slices.Compact(want), slices.Compact(got)); diff != "" {
			return fmt.Errorf("on %s (-want +ran)\n%s", date, diff)
		}
		return nil
	})
}

// installShippedCrontab adds a copy of each line that is due every minute, and returns the
// commands. The lines themselves stay: cron ignores the whole file if one is wrong.
func installShippedCrontab(t *testing.T, h *host) (commands []string) {
	t.Helper()
	const name = "cron.d/swarmdr"
	shipped, err := os.ReadFile("../../../../schedules/" + name)
	require.NoError(t, err)
	text := string(shipped)
	for _, m := range regexp.MustCompile(`(?m)^[0-9*].*\s(root\s+(?:out=\$\()?swarmdr (.*?)(?: 2>&1\) \|\| echo "\$out")?)$`).FindAllStringSubmatch(text, -1) {
		text += "* * * * * " + m[1] + "\n"
		commands = append(commands, strings.ReplaceAll(m[2], `\%`, "%"))
	}
	if !strings.Contains(strings.Join(commands, " "), "%") {
		t.Fatalf("no command with a percent sign: %q", commands)
	}
	require.WriteFile(t, h.path("/etc/"+name), text)
	return commands
}

// installDayLines returns lines of which, on any day, some are due and some are not.
func installDayLines(t *testing.T, h *host) (specs []string) {
	t.Helper()
	text := ""
	for _, day := range []string{"*", "*/2", "*/31", "1-15", "16-31", "5,*"} {
		for _, weekday := range []string{"*", "7", "*/7", "5-7", "1-7/2", "mon-thu"} {
			spec := "* * " + day + " * " + weekday
			specs = append(specs, spec)
			text += fmt.Sprintf("%s root /usr/local/bin/swarmdr '%[1]s'\n", spec)
		}
	}
	require.WriteFile(t, h.path("/etc/cron.d/days"), text)
	return specs
}

// dueOn returns the lines that the agent would run on a date.
func dueOn(t *testing.T, date string, specs []string) []string {
	t.Helper()
	day, err := time.Parse(time.DateOnly, date)
	require.NoError(t, err)
	return slices.DeleteFunc(slices.Clone(specs), func(spec string) bool {
		line, err := schedule.Parse(spec, "UTC")
		require.NoError(t, err)
		return line.Next(day).Format(time.DateOnly) != date
	})
}
