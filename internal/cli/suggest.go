package cli

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// explainUsage returns the error of a command line that did not run. An unknown command takes precedence over
// the flags after it, which were meant for another command.
func explainUsage(root *cobra.Command, args []string, err error) error {
	c, rest, _ := root.Find(args)
	_ = c.ParseFlags(rest) // it keeps the arguments before an unknown flag
	typed := c.Flags().Args()
	takesArguments := c.Use != c.Name()
	if takesArguments || len(typed) == 0 {
		return host.UsageError{Err: err}
	}

	err = host.UsageError{Err: cobra.NoArgs(c, typed)}
	if meant := suggestCommand(c, typed[0]); meant != "" {
		return hinted{err, meant}
	}
	return err
}

// suggestCommand returns the hint for an unknown word after c, or "".
func suggestCommand(c *cobra.Command, word string) string {
	// These are the commands of other backup tools. A similar spelling would lead to the wrong command.
	switch strings.TrimPrefix(c.CommandPath()+" "+word, "swarmdr ") {
	case "restore", "backup restore", "snapshot restore", "recover restore":
		return "if a host or the quorum is lost, run `swarmdr recover plan`." + otherLosses
	case "init", "config init", "store init":
		return "to set up this host and its store, run `swarmdr setup`"
	case "list", "ls", "snapshots", "backup list", "backup ls":
		return "`swarmdr snapshot list` lists the backups of the swarm's state, and `swarmdr volume list` lists the backups of the services' data"
	case "volume ls":
		return "`swarmdr volume list` lists the backups of the services' data, and `swarmdr volume files SERVICE` lists the files in one"
	case "snapshot create", "snapshot save":
		return "to take a snapshot without stopping dockerd, run `swarmdr backup --mode hot`"
	}

	c.SuggestionsMinimumDistance = min(2, len(word)/2) // two edits turn any short word into another
	var similar []string
	for _, name := range c.SuggestionsFor(word) {
		similar = append(similar, "`"+c.CommandPath()+" "+name+"`")
	}
	if len(similar) == 0 {
		return ""
	}
	return "did you mean " + strings.Join(similar, " or ") + "?"
}

// maxSuggestions is how many services a hint names.
const maxSuggestions = 10

// suggestServices names the services that contain the typed name, such as shop_web for web, or else all.
// kind says what the known services are.
func suggestServices(typed, kind string, known []string) string {
	fold := func(name string) string { return strings.ReplaceAll(strings.ToLower(name), "-", "_") }
	all := slices.Sorted(slices.Values(known))
	fitting := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return !strings.Contains(fold(name), fold(typed)) })
	if len(fitting) == 1 && typed != "" {
		return "did you mean " + sanitize.Text(fitting[0]) + "?"
	}
	if len(fitting) == 0 {
		fitting = all
	}
	return kind + ": " + sanitize.Text(words.ListSome(fitting, maxSuggestions))
}

// suggestionTimeout limits how long a store may delay a usage error.
const suggestionTimeout = 5 * time.Second

// requireService returns the PreRunE of a command whose first argument is a service with backups.
func (o *hostOptions) requireService(s *terminal.Streams, choice *backupChoice) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		if len(args) > 0 {
			return nil
		}
		text := "`swarmdr volume list` lists the backups of the services"
		if known := o.servicesWithBackups(c.Context(), s, choice.restore.Cluster); len(known) > 0 {
			text = suggestServices("", "possible services", known) + ". " + text
		}
		return hinted{usagef("expected the name of a service"), text}
	}
}

// servicesWithBackups returns nil after any error, which the corrected command will report.
func (o *hostOptions) servicesWithBackups(ctx context.Context, s *terminal.Streams, cluster string) []string {
	ctx, cancel := context.WithTimeout(ctx, suggestionTimeout)
	defer cancel()
	h, err := o.openHost(ctx, s)
	if err != nil {
		return nil
	}
	defer h.Close()
	index, err := volume.ReadIndex(ctx, h, cluster)
	if err != nil {
		return nil
	}
	return index.Services()
}
