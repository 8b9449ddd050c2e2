package config

import (
	"fmt"
	"regexp"
	"time"
)

const defaultTimeout = Duration(6 * time.Hour)

// Schedule is a command that the agent runs regularly.
type Schedule struct {
	// Name consists of lower case letters, digits and hyphens.
	Name string `yaml:"name" example:"hot"`
	// Cron is a line of five fields (minute, hour, day of the month, month, day of the
	// week, where 0 and 7 are Sunday), a word such as @daily, or "@every 90s".
	Cron string `yaml:"cron" example:"\"*/15 * * * *\""`
	// Zone is the time zone of Cron, such as Europe/Berlin; default: UTC.
	Zone string `yaml:"zone" example:"UTC"`
	// Jitter is the longest delay between a slot and its run. The delay differs on each
	// manager.
	Jitter Duration `yaml:"jitter" example:"3m"`
	// CatchUp is how late the newest missed slot may still run after downtime.
	CatchUp Duration `yaml:"catch_up" example:"10m"`
	// Once runs each slot on only one agent of the swarm instead of on all.
	Once bool `yaml:"once" example:"false"`
	// Run is a command line without the word swarmdr: backup, volume backup, snapshot verify,
	// snapshot expire, log verify, store check or drill. It must not contain secrets.
	Run []string `yaml:"run" example:"[backup, --mode, hot]"`
	// Timeout is how long a run may take; default: 6h.
	Timeout Duration `yaml:"timeout" example:"10m"`
}

// scheduleName is strict because the name also appears in metrics and in the name of a
// swarm config.
func scheduleName() *regexp.Regexp { return regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,30}[a-z0-9])?$`) }

func (c *Config) checkSchedules(addProblem func(field, text string)) {
	seen := map[string]bool{}
	for i, s := range c.Schedules {
		at := fmt.Sprintf("schedules[%d]", i)
		switch {
		case s.Name == "":
			addProblem(at, "the schedule has no name")
		case !scheduleName().MatchString(s.Name):
			addProblem(at+".name", fmt.Sprintf("%q: expected up to 32 lower case letters, digits and hyphens", s.Name))
		case seen[s.Name]:
			addProblem(at+".name", fmt.Sprintf("%q: another schedule has that name", s.Name))
		}
		seen[s.Name] = true
		if s.Cron == "" {
			addProblem(at, "the schedule has no cron line")
		}
		if len(s.Run) == 0 {
			addProblem(at, "the schedule has no command to run")
		}
	}
}
