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
	jobs := h.CronJobs()
	if jobs == nil || h.HasAgentSocket() {
		return nil
	}
	text, _ := os.ReadFile(CronFile) // CronJobs has read it
	return &kit.Crontab{MailTo: cronVariable(string(text), "MAILTO", "root"), MailFrom: cronVariable(string(text), "MAILFROM", ""), Jobs: jobs}
}

func cronVariable(text, name, fallback string) string {
	if m := regexp.MustCompile(`(?m)^[ \t]*` + name + `[ \t]*=[ \t]*["']?(.*?)["']?[ \t]*$`).FindStringSubmatch(text); m != nil {
		return m[1]
	}
	return fallback
}

// HasRunAgent reports whether an agent has ever started on this host.
func (h *Host) HasRunAgent() bool {
	_, err := os.Stat(filepath.Join(h.Config.StateDir, AgentConfigCopy))
	return !os.IsNotExist(err)
}

// ParseCronJobs returns the lines of a cron file that run swarmdr as root.
func ParseCronJobs(text string) (jobs []CronJob) {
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

	jobs = ParseCronJobs(text)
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
