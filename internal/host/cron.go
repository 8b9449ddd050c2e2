package host

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/config"
)

const (
	// CronFile has the jobs of a manager without an agent.
	CronFile = "/etc/cron.d/swarmdr"
	// AgentConfigCopy is the file in the state directory with the configuration that the agent has accepted.
	AgentConfigCopy = "agent.yaml"
)

// CronJob is a line of CronFile.
type CronJob struct {
	// Times is the cron expression, in this host's time zone.
	Times string
	// Command has the arguments of swarmdr, such as "backup --mode hot".
	Command string
}

var (
	cronLine   = regexp.MustCompile(`(?m)^[ \t]*(@\w+|[0-9*]\S*(?:[ \t]+\S+){4})[ \t]+root[ \t].*?\bswarmdr[ \t]+(.*?)[ \t]*(?:2?>|[);|&#]|$)`)
	cronConfig = regexp.MustCompile(`(?m)^[ \t]*SWARMDR_CONFIG[ \t]*=[ \t]*["']?(.*?)["']?[ \t]*$`)
)

// CronJobs returns nil unless cron does the work of an agent for this configuration.
func (h *Host) CronJobs() []CronJob {
	text, _ := os.ReadFile(CronFile) // usually missing
	path, _ := filepath.Abs(h.Options().ConfigPath())
	return parseCronFile(string(text), path)
}

// UsesCron reports whether the host has CronJobs.
func (h *Host) UsesCron() bool { return h.CronJobs() != nil }

// HasRunAgent reports whether an agent has ever started on this host.
func (h *Host) HasRunAgent() bool {
	_, err := os.Stat(filepath.Join(h.Config.StateDir, AgentConfigCopy))
	return !os.IsNotExist(err)
}

func parseCronFile(text, configPath string) (jobs []CronJob) {
	used := config.DefaultPath
	if m := cronConfig.FindStringSubmatch(text); m != nil {
		used = filepath.Clean(m[1])
	}
	if used != configPath {
		return nil
	}

	for _, m := range cronLine.FindAllStringSubmatch(text, -1) {
		command := strings.Join(strings.Fields(m[2]), " ")
		jobs = append(jobs, CronJob{Times: m[1], Command: strings.ReplaceAll(command, `\%`, "%")})
	}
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
