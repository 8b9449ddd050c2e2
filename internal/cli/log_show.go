package cli

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/report/logview"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

type logShowOptions struct {
	logOptions
	filterOptions
	follow bool
	parsed *logview.Filter // set by Validate
}

func newLogShowCommand(s *terminal.Streams) *cobra.Command {
	o := logShowOptions{logOptions: logOptions{outputOptions: outputOptions{more: []string{"text"}}}}
	c := &cobra.Command{
		Use:   "show",
		Short: "Show what each entry of the log did",
		Long: `Show the entries of a manager's raft log and describe what each entry changed.
Entries beyond the commit index on disk, the tail, are marked with *.

-o text adds every field that changed, before and after; -o json writes one entry
per line, with the objects as the swarm stores them. Secrets are redacted without
--reveal. An object's earlier state is unknown if the log begins after a raft
snapshot that no longer exists.

The filters combine: an entry is shown if one of its changes passes all of them, and
its other changes are hidden. --name accepts * and ?. The name of a task is
SERVICE.SLOT. --stack includes the tasks of the stack's services. Membership changes
are of the kind member. --kind and --op hide the configs swarmdr-mark-* of hot
backups, except with --name, --id or -o json.

` + timeHelp + `

Removals, empty entries and membership changes have no timestamp, so they fall
between the entries around them. --since and --until show such an entry if any part
of that interval matches. The table has the time of the previous entry, -o text the
interval, and -o json its limits as not_before and not_after.

--follow shows new entries until it is interrupted. Without --from or --since it
shows nothing older. An entry that a new leader replaced is shown again. --follow
cannot be combined with --to or --until.

With log shipping, --snapshot latest continues to the last shipped entry, and
--since or --from go back as far as the log is retained. In the shipped log, a
removal has the time at which the shipper read it. A long search starts with an
estimate of its duration. After a recovery, the search covers each timeline in turn,
and every entry names its timeline. Pass that as --timeline wherever you use its
index. Here, --timeline shows one timeline and its ancestors.
` + exitHelp,
		Example: `  swarmdr log show
  swarmdr log show --since 2h --kind service --kind node
  swarmdr log show --stack shop --op remove --since "2026-11-21 14:00" -o text
  swarmdr log show --follow
  swarmdr log show --snapshot latest --kit swarmdr-kit.txt -o json`,
		Args: cobra.NoArgs,
		RunE: o.hostRun(s, o.Validate, func(ctx context.Context, h *host.Host, _ []string) error {
			o.parsed.Since = o.since.Time // a point has its time only now
			o.parsed.Until = o.until.Time
			if o.follow {
				return logview.FollowSource(ctx, s, h, o.source(), o.parsed, o.form())
			}
			return logview.ShowSource(ctx, s, h, o.source(), o.parsed, o.form())
		}),
	}
	o.AddFlags(c)
	return c
}

func (o *logShowOptions) AddFlags(c *cobra.Command) {
	addFlags(c, &o.logOptions, &o.filterOptions)
	c.Flags().BoolVarP(&o.follow, "follow", "f", false, "show new entries until interrupted")
	for _, other := range []string{"snapshot", "to", "until"} {
		c.MarkFlagsMutuallyExclusive("follow", other)
	}
}

func (o *logShowOptions) Validate() (err error) {
	o.parsed, err = o.filter()
	if err == nil {
		o.parsed.HidesBarriers = !o.json()
	}
	return cmp.Or(err, o.outputOptions.Validate())
}

type filterOptions struct {
	from, to        uint64
	since, until    timeValue
	kinds           []string
	name, id, stack string
	op              string
}

func (o *filterOptions) AddFlags(c *cobra.Command) {
	c.Flags().Uint64Var(&o.from, "from", 0, "begin at this `INDEX`")
	c.Flags().Uint64Var(&o.to, "to", 0, "end at this `INDEX`")
	c.Flags().Var(&o.since, "since", "only entries written at this `TIME` or later: 2026-11-21T14:02:00Z, \"2026-11-21 14:02\", or 90m or 20d ago")
	c.Flags().Var(&o.until, "until", "only entries written at this `TIME` or before")
	c.Flags().StringArrayVar(&o.kinds, "kind", nil, "only objects of this `KIND` (repeatable)")
	c.Flags().StringVar(&o.name, "name", "", "only objects with this `NAME`")
	c.Flags().StringVar(&o.id, "id", "", "only objects whose ID begins with `ID`")
	c.Flags().StringVar(&o.stack, "stack", "", "only objects of the stack of this `NAME`")
	c.Flags().StringVar(&o.op, "op", "", "only one `OPERATION`: create, update or remove")
	setChoices(c, "kind", append(logview.KindNames(), logview.KindMember))
	setChoices(c, "op", operations())
}

func operations() []string {
	return []string{string(raftlog.Create), string(raftlog.Update), string(raftlog.Remove)}
}

func (o *filterOptions) filter() (*logview.Filter, error) {
	f := &logview.Filter{From: o.from, To: o.to, Since: o.since.Time, Until: o.until.Time, Name: o.name, ID: o.id, Stack: o.stack, Op: raftlog.Op(o.op)}
	for _, kind := range o.kinds {
		kind = strings.TrimSuffix(kind, "s")
		if kind != logview.KindMember && !slices.Contains(logview.KindNames(), kind) {
			return nil, usagef("unknown kind %q: expected one of %s, %s", kind, strings.Join(logview.KindNames(), ", "), logview.KindMember)
		}
		f.Kinds = append(f.Kinds, kind)
	}
	if o.op != "" && !slices.Contains(operations(), o.op) {
		return nil, usagef("unknown operation %q: expected one of %s", o.op, strings.Join(operations(), ", "))
	}
	if _, err := path.Match(o.name, ""); err != nil {
		return nil, usagef("--name %q: %v", o.name, err)
	}
	return f, nil
}
