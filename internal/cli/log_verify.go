package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const exitRepairable = 8

func newLogVerifyCommand(s *terminal.Streams) *cobra.Command {
	o := logVerifyOptions{}
	c := &cobra.Command{
		Use:   "verify",
		Short: "Verify the integrity of a raft log",
		Long: `Check the swarm directory of a manager: that no segment is missing, the chain of
checksums, the order of the entries, the raft snapshot, the commit index, that every
entry can be decrypted and is consistent with the objects before it, the node key,
the unlock key, membership and certificates. It continues past the first fault, and
reports its position, how far the log is intact, and what can still be recovered. It
writes nothing.

--no-key skips the checks that need the unlock key.

Exit codes:
  0    good; there may be warnings
  1    failed
  2    invalid usage or configuration
  4    locked: the unlock key is missing or wrong; the rest is good
  5    damaged, or not a manager's swarm directory
  6    the store cannot be read
  8    repairable: nothing that was acknowledged is lost
  130  interrupted
`,
		Example: `  swarmdr log verify
  swarmdr log verify --no-key --dir /var/lib/docker/swarm
  swarmdr log verify --snapshot latest --kit swarmdr-kit.txt -o json`,
		Args:    cobra.NoArgs,
		PreRunE: func(*cobra.Command, []string) error { return o.outputOptions.Validate() },
		RunE: o.hostRun(s, nil, func(ctx context.Context, h *host.Host, _ []string) error {
			return o.run(ctx, s, h)
		}),
	}
	addFlags(c, &o.sourceOptions, &o.outputOptions)
	c.Flags().BoolVar(&o.noKey, "no-key", false, "skip the checks that need the unlock key")
	return c
}

type logVerifyOptions struct {
	sourceOptions
	outputOptions
	noKey bool
}

func (o *logVerifyOptions) run(ctx context.Context, s *terminal.Streams, h *host.Host) error {
	src, err := h.OpenSource(ctx, o.source())
	if err != nil {
		return err
	}
	report, err := src.Inspect(ctx, snapshot.InspectOptions{Key: src.Key, NoKey: o.noKey, Now: time.Now()})
	if err == nil {
		err = o.print(s, report)
	}
	if err := errors.Join(err, src.Close()); err != nil {
		return err
	}
	return logVerdictError(report.Verdict)
}

func logVerdictError(verdict snapshot.Status) error {
	switch verdict {
	case snapshot.StatusRepairable:
		return exitStatus{exitRepairable}
	case snapshot.StatusLocked:
		return exitStatus{exitKey}
	case snapshot.StatusDamaged:
		return exitStatus{exitDamaged}
	}
	return nil
}

func (o *logVerifyOptions) print(s *terminal.Streams, r *snapshot.Inspection) error {
	if o.json() {
		return terminal.WriteJSON(s.Out, r)
	}
	t := terminal.NewTable(s.Out, "CHECK", "STATUS", "DETAIL")
	for _, f := range r.Findings {
		t.Row(f.Check, f.Status, f.Detail)
		if f.File != "" {
			t.Row("", "", fmt.Sprintf("at %s, byte %d", f.File, f.Offset))
		}
	}
	if err := t.Flush(); err != nil {
		return err
	}
	_, err := fmt.Fprintf(s.Out, "\n%s\n", strings.Join(summary(r), "\n"))
	return err
}

// summary returns the verdict, and what to do next.
func summary(r *snapshot.Inspection) []string {
	lines := []string{"verdict: " + formatLogVerdict(r.Verdict)}
	if r.Last > 0 {
		lines = append(lines, fmt.Sprintf("the log is good from entry %d to %d", r.First, r.Last))
	}
	if r.Recoverable != nil {
		lines = append(lines, fmt.Sprintf("recoverable as of entry %d: %s", r.RecoverableIndex, counts(r.Recoverable)))
	}
	switch r.Verdict {
	case snapshot.StatusRepairable:
		lines = append(lines, "No acknowledged write is lost. Run `swarmdr recover plan` to start a manager from this log.")
	case snapshot.StatusLocked:
		lines = append(lines, "Pass the unlock key with --unlock-key-file or --unlock-key-command.")
	case snapshot.StatusDamaged:
		lines = append(lines, "Another manager or a snapshot may have the entries after the damage. Check those first.")
	}
	return lines
}

// countObjects lists how many objects of the main kinds there are.
func countObjects(objects map[string]int) string {
	var parts []string
	for _, kind := range []raftlog.Kind{raftlog.KindService, raftlog.KindSecret, raftlog.KindConfig, raftlog.KindNetwork, raftlog.KindNode} {
		parts = append(parts, words.Count(objects[string(kind)], string(kind), string(kind)+"s"))
	}
	return strings.Join(parts, ", ")
}

// counts is countObjects with the tasks.
func counts(objects map[string]int) string {
	return countObjects(objects) + ", " + words.Count(objects[string(raftlog.KindTask)], "task", "tasks")
}

func formatLogVerdict(verdict snapshot.Status) string {
	if verdict == snapshot.StatusOK {
		return "good"
	}
	return string(verdict)
}
