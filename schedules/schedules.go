// Package schedules embeds the predefined schedules.
package schedules

import (
	"embed"
	"strings"
)

//go:embed hot.yaml cold.yaml verify.yaml drill.yaml expire.yaml volumes.yaml
var files embed.FS

// AgentUnit is the systemd unit that runs the agent.
//
//go:embed systemd/swarmdr.service
var AgentUnit string

// Cron is the file for /etc/cron.d that replaces the agent's schedules.
//
//go:embed cron.d/swarmdr
var Cron string

// Names returns the names of the schedules.
func Names() []string { return []string{"hot", "cold", "verify", "drill", "expire", "volumes"} }

// File returns a configuration with only that schedule, or "" for an unknown name.
func File(name string) string {
	data, err := files.ReadFile(name + ".yaml")
	if err != nil {
		return ""
	}
	return string(data)
}

// Ready returns the schedules that stop nothing, as one part of a configuration. Those that
// may stop or pause containers follow as comments.
func Ready() string {
	text := Of("hot", "verify", "drill", "expire")
	for line := range strings.Lines(strings.TrimPrefix(Of("cold", "volumes"), "schedules:\n")) {
		text += "  # " + strings.TrimPrefix(line[2:], "# ")
	}
	return text
}

// Of returns the named schedules as one part of a configuration.
func Of(names ...string) string {
	var out strings.Builder
	out.WriteString("schedules:\n")
	for _, name := range names {
		comment, entry, _ := strings.Cut(File(name), "schedules:\n")
		for line := range strings.Lines(comment) {
			out.WriteString("  " + line)
		}
		out.WriteString(entry)
	}
	return out.String()
}
