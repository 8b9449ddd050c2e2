package config

import (
	"fmt"
	"slices"
)

// Notify configures the agent's notifications. The URLs are secrets, so they can come
// from a file or a command, one per line.
type Notify struct {
	// URLs name services in the format of https://shoutrrr.nickfedor.com and are plain text
	// here. If a URL holds a token, use one of the next two fields. For Teams, put teams+
	// before the URL of a Workflows webhook.
	URLs []string `yaml:"urls" example:"[\"smtp://mail.example.net:25/?from=swarmdr@example.net&to=ops@example.net\"]"`
	// URLsFile holds one URL per line. Use credential:NAME for a systemd credential.
	URLsFile string `yaml:"urls_file" example:"credential:notify-urls"`
	// URLsCommand prints one URL per line. It runs without a shell.
	URLsCommand []string `yaml:"urls_command" example:"[pass, show, swarm/notify]"`
	// On selects the events to report. They are failure (a schedule fails), missed (a slot had
	// no run, or data is not backed up), quorum (a critical finding), warning (any other warning
	// that lasts for ten minutes) and recovery or its alias resolved (the problem has ended).
	// The list must not be empty. To send nothing, set no URLs.
	On []string `yaml:"on"`
	// Heartbeats are URLs that the agent requests after each successful run of a schedule,
	// so that an outside service notices when the runs stop.
	Heartbeats []Heartbeat `yaml:"heartbeats"`
}

// IsSet reports whether anybody is notified, or an outside service gets heartbeats.
func (n *Notify) IsSet() bool {
	return n.URLsFile != "" || len(n.URLs)+len(n.URLsCommand)+len(n.Heartbeats) > 0
}

// The values of Notify.On.
const (
	OnFailure  = "failure"
	OnRecovery = "recovery"
	OnMissed   = "missed"
	OnQuorum   = "quorum"
	OnWarning  = "warning"

	// OnResolved is an alias of OnRecovery that cannot be mistaken for disaster recovery.
	OnResolved = "resolved"
)

// Events returns On with each alias replaced by the value that it stands for.
func (n *Notify) Events() []string {
	events := slices.Clone(n.On)
	for i, on := range events {
		if on == OnResolved {
			events[i] = OnRecovery
		}
	}
	return events
}

// Heartbeat is a URL that the agent requests after each successful run of a schedule.
type Heartbeat struct {
	// Schedule is the name of the schedule.
	Schedule string `yaml:"schedule" example:"hot"`
	// URLFile holds the URL. Use credential:NAME for a systemd credential.
	URLFile string `yaml:"url_file" example:"credential:ping-hot"`
}

func (c *Config) checkNotify(addProblem func(field, text string)) {
	for i, on := range c.Notify.Events() {
		if !slices.Contains(Default().Notify.On, on) {
			addProblem(fmt.Sprintf("notify.on[%d]", i), fmt.Sprintf("%q: expected failure, recovery (or resolved), missed, quorum or warning", on))
		}
	}
	for i, h := range c.Notify.Heartbeats {
		at := fmt.Sprintf("notify.heartbeats[%d]", i)
		if h.URLFile == "" {
			addProblem(at, "the heartbeat has no url_file")
		}
		if !slices.ContainsFunc(c.Schedules, func(s Schedule) bool { return s.Name == h.Schedule }) {
			addProblem(at+".schedule", fmt.Sprintf("there is no schedule %q", h.Schedule))
		}
	}
}
