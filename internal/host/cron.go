package host

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/store/kit"
)

const (
	// CronFile has the jobs of a manager without an agent.
	CronFile = "/etc/cron.d/swarmdr"
	// AgentConfigCopy is the file in the state directory with the configuration that the agent has accepted.
	AgentConfigCopy = "agent.yaml"
)

// CronJob is a line of CronFile.
type CronJob = kit.CronJob

var cronLine = regexp.MustCompile(`(?m)^[ \t]*(@\w+|[0-9*]\S*(?:[ \t]+\S+){4})[ \t]+root[ \t].*?\bswarmdr[ \t]+(.*?)[ \t]*(?:2?>|[);|&#]|$)`)

// CronJobs returns nil unless cron does the work of an agent for this configuration.
func (h *Host) CronJobs() []CronJob {
	text, _ := os.ReadFile(CronFile) // usually missing
	path, _ := filepath.Abs(h.Options().ConfigPath())
	return parseCronFile(string(text), path)
}

// UsesCron reports whether the host has CronJobs.
func (h *Host) UsesCron() bool { return h.CronJobs() != nil }

// Crontab returns nil unless the host uses cron, and runs no agent beside it.
func (h *Host) Crontab() *kit.Crontab {
	if !h.UsesCron() || h.HasAgentSocket() {
		return nil
	}
	text, _ := os.ReadFile(CronFile) // CronJobs has read it
	return new(ParseCrontab(string(text)))
}

var anyJob = regexp.MustCompile(`^[0-9*@]`)

// plainJob matches the lines that have one of the two forms in the shipped file, and no quotes or variables.
var plainJob = regexp.MustCompile(`^[\w\s@*/,-]+\sroot\s+(out=\$\()?swarmdr (\\%|[\w\s@/.,:=+-])+( 2>&1\) \|\| echo "\$out")?$`)

// ParseCrontab takes the text of a cron file.
func ParseCrontab(text string) kit.Crontab {
	c := kit.Crontab{MailTo: cronVariable(text, "MAILTO", "root"), MailFrom: cronVariable(text, "MAILFROM", "")}
	for line := range strings.Lines(text) {
		switch line = strings.TrimSpace(line); {
		case plainJob.MatchString(line):
			c.Jobs = append(c.Jobs, parseCronJobs(line)...)
		case anyJob.MatchString(line):
			c.Others = append(c.Others, line)
		}
	}
	return c
}

// cronVariable returns the value that a variable has for the first job.
func cronVariable(text, name, fallback string) string {
	if first := cronLine.FindStringIndex(text); first != nil {
		text = text[:first[0]]
	}
	all := regexp.MustCompile(`(?m)^[ \t]*`+name+`[ \t]*=[ \t]*["']?(.*?)["']?[ \t]*$`).FindAllStringSubmatch(text, -1)
	if len(all) == 0 {
		return fallback
	}
	return all[len(all)-1][1]
}

// HasRunAgent reports whether an agent has ever started on this host.
func (h *Host) HasRunAgent() bool {
	_, err := os.Stat(filepath.Join(h.Config.StateDir, AgentConfigCopy))
	return !os.IsNotExist(err)
}

func parseCronJobs(text string) (jobs []CronJob) {
	for _, m := range cronLine.FindAllStringSubmatch(text, -1) {
		command := strings.Join(strings.Fields(m[2]), " ")
		jobs = append(jobs, CronJob{Times: m[1], Command: strings.ReplaceAll(command, `\%`, "%")})
	}
	return jobs
}

func parseCronFile(text, configPath string) (jobs []CronJob) {
	if filepath.Clean(cronVariable(text, "SWARMDR_CONFIG", config.DefaultPath)) != configPath {
		return nil
	}

	jobs = parseCronJobs(text)
	runs := func(command string) bool {
		return slices.ContainsFunc(jobs, func(j CronJob) bool { return strings.HasPrefix(j.Command, command) })
	}
	// A manager may leave data to the others only if it would report that they do not back it up.
	// The files of earlier releases have no such job.
	if !runs("volume backup") || !runs("status") {
		return nil
	}
	return jobs
}
