package setup

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/kit"
)

// cronCommands begin the jobs of the schedules. It lacks volumes, because swarmdr ignores a cron file without that job.
var cronCommands = map[string]string{
	"hot": "backup --mode hot", "cold": "backup --mode cold", "verify": "snapshot verify", "expire": "snapshot expire", "drill": "drill",
}

const chosenPrefix = "# Setup wrote this file for --schedule "

// cronSchedules returns the schedules that this run or an earlier one was asked for.
func (r *run) cronSchedules() []string {
	if len(r.Answers.Schedules) > 0 {
		return r.Answers.Schedules
	}
	text, _ := os.ReadFile(r.cronExample()) // the first run has none
	first, _, _ := strings.Cut(string(text), "\n")
	if names, found := strings.CutPrefix(first, chosenPrefix); found {
		return strings.Split(names, ",")
	}
	return nil
}

// withSchedules enables the jobs of the named schedules in the shipped file, and turns the others into comments.
func withSchedules(text string, names []string) string {
	if len(names) == 0 {
		return text
	}
	for name, command := range cronCommands {
		line := "#$1"
		if slices.Contains(names, name) {
			line = "$1"
		}
		text = regexp.MustCompile(`(?m)^#?([0-9].*swarmdr `+command+`)`).ReplaceAllString(text, line)
	}
	return chosenPrefix + strings.Join(names, ",") + "\n" + text
}

// checkCrontab refuses schedules that differ from the jobs of the installed cron file. installed may be nil.
func checkCrontab(installed *kit.Crontab, names []string) error {
	if installed == nil || len(names) == 0 {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(cronCommands)) {
		if slices.Contains(names, name) != slices.ContainsFunc(installed.Jobs, startsWith(cronCommands[name])) {
			return host.Usagef("--schedule and %s disagree on the schedule %s, and setup does not change that file. Edit its line with %q, or omit --schedule",
				host.CronFile, name, cronCommands[name])
		}
	}
	return nil
}
