package health

import (
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// UnloadedConfig describes a configuration file that has changed since the agent loaded it.
type UnloadedConfig struct {
	File string `json:"file"`
	// Fields are the paths of the settings that differ. There are none if the file is invalid, empty or unreadable.
	Fields []string `json:"fields,omitempty"`
	// Command applies the file. It is empty if the agent needs a restart, and systemd does not run it.
	Command string `json:"command,omitempty"`
}

const maxFields = 4

// Warning describes a valid file. It follows the name of that file.
func (u *UnloadedConfig) Warning() string {
	text := "The agent still runs with the earlier " + u.describeFields() + ". To apply this file, "
	if u.Command == "" {
		return text + "restart the agent."
	}
	return text + "run `" + u.Command + "`."
}

func (u *UnloadedConfig) describeFields() string {
	return words.Plural(len(u.Fields), "value of ", "values of ") + words.ListSome(u.Fields, maxFields)
}

// Findings returns none if u is nil.
func (u *UnloadedConfig) Findings(hostname string) (all quorum.Findings) {
	if u == nil {
		return nil
	}
	// The agent checks more than it has here, and would not start with a file that it refuses.
	check := remedy.Cmd("swarmdr config check")
	if u.File != config.DefaultPath {
		check = check.With(u.File)
	}
	if len(u.Fields) == 0 {
		all.Add(quorum.StatusWarning, quorum.CodeUnloaded, hostname, "%s on %s is invalid, empty or missing, so its agent keeps the earlier settings only until it restarts", u.File, hostname).
			Fix(remedy.Run(check.On(hostname)))
		return all
	}
	steps := remedy.Say("On %s, run %s, and restart the agent", hostname, check)
	if u.Command != "" {
		steps = remedy.Run(remedy.All(check, remedy.Cmd(u.Command)).On(hostname))
	}
	all.Add(quorum.StatusWarning, quorum.CodeUnloaded, hostname, "the agent on %s has not loaded %s, and runs with the earlier %s", hostname, u.File, u.describeFields()).Fix(steps)
	return all
}
