package config

import (
	"fmt"
	"strings"
	"time"
)

// Autopilot replaces lost managers with spare workers.
type Autopilot struct {
	// Mode is advise, which only reports what the autopilot would do, or act. With act, the
	// autopilot may restart dockerd, and therefore the containers, on a spare that it is
	// about to promote.
	Mode string `yaml:"mode"`
	// Managers is the desired number of managers: 3, 5 or 7. If it is not set, the autopilot
	// is off.
	Managers int `yaml:"managers" example:"3"`
	// ReplaceAfter is how long a manager must be continuously unreachable before it is
	// replaced. Make it longer than a reboot.
	ReplaceAfter Duration `yaml:"replace_after"`
	// Cooldown is the minimum time between two replacements.
	Cooldown Duration `yaml:"cooldown"`
	// Spares is the node label, KEY=VALUE, of the workers that may be promoted. Each spare
	// must run an agent. The label swarmdr.spare=true always counts too.
	Spares string `yaml:"spares"`
}

const (
	modeAdvise = "advise"
	modeAct    = "act"
)

func defaultAutopilot() Autopilot {
	return Autopilot{Mode: modeAdvise, ReplaceAfter: Duration(15 * time.Minute), Cooldown: Duration(time.Hour), Spares: "role=spare"}
}

// Enabled reports whether the autopilot runs.
func (a Autopilot) Enabled() bool { return a.Managers != 0 }

// Acts reports whether the autopilot may change anything.
func (a Autopilot) Acts() bool { return a.Mode == modeAct }

func (c *Config) checkAutopilot(addProblem func(field, text string)) {
	a := c.Autopilot
	if a == defaultAutopilot() {
		return
	}
	if a.Mode != modeAdvise && a.Mode != modeAct {
		addProblem("autopilot.mode", fmt.Sprintf("%q: expected advise or act", a.Mode))
	}
	if a.Managers != 3 && a.Managers != 5 && a.Managers != 7 {
		addProblem("autopilot.managers", "expected 3, 5 or 7")
	}
	if time.Duration(a.ReplaceAfter) < 10*time.Second {
		addProblem("autopilot.replace_after", "expected at least 10s, and preferably longer than a reboot takes")
	}
	key, _, found := strings.Cut(a.Spares, "=")
	isMalformed := !found || key == "" || strings.ContainsAny(a.Spares, " \t") || strings.Contains(a.Spares, "==")
	if isMalformed || key == c.ZoneLabel {
		addProblem("autopilot.spares", fmt.Sprintf("%q: expected a dedicated node label, such as role=spare", a.Spares))
	}
	if c.Agent.Listen == "" {
		addProblem("agent.listen", "the autopilot needs it to reach the other agents")
	}
}
