package workload

import (
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// RestoreCommand is a restore that swarmdr advises. Only Service is required.
type RestoreCommand struct {
	Service string
	// From and On are host names.
	From, On string
	// Mounts are paths in the container. Without any, the command replaces each mount that the service writes.
	Mounts  []string
	Suspect bool
	// At is when the backup had finished. With it, the command means the same after later backups.
	At time.Time
	// Extracts means that the files go to a directory, and replace nothing.
	Extracts bool
}

// String returns the command in backquotes.
func (c RestoreCommand) String() string {
	words := []string{"swarmdr volume restore", sanitize.ShellWord(c.Service)}
	add := func(flag, value string) {
		if value != "" {
			words = append(words, flag, sanitize.ShellWord(value))
		}
	}
	add("--from", c.From)
	add("--on", c.On)
	for _, target := range c.Mounts {
		add("--mount", target)
	}
	if c.Suspect {
		words = append(words, "--suspect")
	}
	if !c.At.IsZero() {
		add("--at", c.At.UTC().Format(time.RFC3339Nano))
	}
	if c.Extracts {
		add("--target", "DIRECTORY")
	} else {
		words = append(words, "--keep-old")
	}
	return "`" + strings.Join(words, " ") + " --kit FILE`"
}
