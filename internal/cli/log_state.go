package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/report/logview"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

const allKinds = "all"

type logStateOptions struct {
	logOptions
	atOptions
	committed bool
}

func newLogStateCommand(s *terminal.Streams) *cobra.Command {
	o := logStateOptions{logOptions: logOptions{outputOptions: outputOptions{more: []string{"yaml"}}}}
	c := &cobra.Command{
		Use:   "state [KIND [NAME]]",
		Short: "Show the objects of the swarm after replaying the log",
		Long: `Replay a manager's raft log, and count the objects of each kind. With KIND
(singular, plural or "all"), list those objects. NAME selects objects by name, ID or
ID prefix.

The whole log is replayed, because acknowledged writes can lie beyond the commit
index on disk. --committed stops at that index. --at shows the state at an earlier
point in time.

` + pointInTimeHelp + `

With -o json or yaml the objects are as the swarm stores them. Secrets are redacted
without --reveal.
` + shippedHelp + furthestHelp + exitHelp,
		Example: `  swarmdr log state
  swarmdr log state services --dir /var/lib/docker/swarm
  swarmdr log state service web -o yaml --at "2026-11-21 14:02"
  swarmdr log state secret db-pass -o json --snapshot latest --kit swarmdr-kit.txt`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 2 {
				return usagef("expected at most KIND and NAME, got %d arguments", len(args))
			}
			return nil
		},
		ValidArgsFunction: completeKind,
		RunE: o.hostRun(s, o.Validate, func(ctx context.Context, h *host.Host, args []string) error {
			return h.WithLog(ctx, o.sourceAt(o.at.PointInTime), func(log *host.Log) error { return o.print(s, log, args) })
		}),
	}
	addFlags(c, &o.logOptions, &o.atOptions)
	c.Flags().BoolVar(&o.committed, "committed", false, "ignore the entries beyond the commit index on disk")
	return c
}

func (o *logStateOptions) Validate() error { return o.outputOptions.Validate() }

// completeKind offers kinds, but no names: those would need a key and a replay.
func completeKind(_ *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return append(logview.KindNames(), allKinds), cobra.ShellCompDirectiveNoFileComp
}

func (o *logStateOptions) print(s *terminal.Streams, opened *host.Log, args []string) error {
	log := opened.Log
	of, err := parseSelection(args)
	if err != nil {
		return err
	}
	through, err := host.IndexAt(opened.Source, log, o.at.PointInTime)
	if err != nil {
		return err
	}
	state, err := log.State(raftlog.StateOptions{Through: through, CommittedOnly: o.committed})
	if err != nil {
		return err
	}
	logview.WarnOfDamage(s, log)
	if len(args) == 0 {
		return logview.WriteSummary(s, log, state, o.format)
	}
	objects, err := of.Find(state)
	if err != nil {
		return err
	}
	return logview.WriteObjects(s.Out, state, of.Kinds, objects, o.form())
}

func parseSelection(args []string) (logview.Selection, error) {
	of := logview.Selection{Kinds: raftlog.Kinds()}
	if len(args) > 1 {
		of.Name = args[1]
	}
	if len(args) == 0 || args[0] == allKinds {
		return of, nil
	}
	kind := raftlog.Kind(strings.TrimSuffix(args[0], "s"))
	if !slices.Contains(of.Kinds, kind) {
		return of, usagef("unknown kind %q: expected one of %s or %s", args[0], strings.Join(logview.KindNames(), ", "), allKinds)
	}
	of.Kinds = []raftlog.Kind{kind}
	return of, nil
}
