package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/retention"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

type snapshotExpireOptions struct {
	namedOptions
	expiry retention.Options
	within string
}

func (o *snapshotExpireOptions) AddFlags(c *cobra.Command) {
	o.namedOptions.AddFlags(c)
	f := c.Flags()
	keep := &o.expiry.Keep
	f.IntVar(&keep.Last, "keep-last", 0, "keep the last `N` snapshots of each manager")
	f.IntVar(&keep.Hourly, "keep-hourly", 0, "keep the newest snapshot in each of the last `N` hours that have one")
	f.IntVar(&keep.Daily, "keep-daily", 0, "keep the newest snapshot in each of the last `N` days that have one")
	f.IntVar(&keep.Weekly, "keep-weekly", 0, "keep the newest snapshot in each of the last `N` ISO weeks that have one")
	f.IntVar(&keep.Monthly, "keep-monthly", 0, "keep the newest snapshot in each of the last `N` months that have one")
	f.IntVar(&keep.Yearly, "keep-yearly", 0, "keep the newest snapshot in each of the last `N` years that have one")
	f.StringVar(&o.within, "keep-within", "", "keep all snapshots within this `SPAN` of the newest verified one, such as 36h or 30d")
	f.BoolVar(&o.expiry.Delete, "delete", false, "remove the snapshots (default: only show the plan)")
	f.BoolVar(&o.expiry.AllowShrink, "allow-shrink", false, "let the policy remove more than half of a manager's snapshots")
}

func (o *snapshotExpireOptions) parseKeep() error {
	keep := &o.expiry.Keep
	if min(keep.Last, keep.Hourly, keep.Daily, keep.Weekly, keep.Monthly, keep.Yearly) < 0 {
		return usagef("a --keep flag has a negative number")
	}
	if o.within == "" {
		return nil
	}
	span, err := units.ParseDuration(o.within)
	if err != nil {
		return host.UsageError{Err: err}
	}
	keep.Within = config.Duration(span)
	return nil
}

func newSnapshotExpireCommand(s *terminal.Streams) *cobra.Command {
	o := snapshotExpireOptions{}
	c := &cobra.Command{
		Use:   "expire [PREFIX]",
		Short: "Remove the snapshots that the retention policy does not keep",
		Long: `Show which snapshots of this swarm have expired in each store. With --delete, remove
them. Snapshots of other swarms are kept, unless you select a swarm with --cluster
or with a PREFIX of the names.

The policy comes from the --keep flags, or else from retention in the configuration.
It applies to each manager separately, in UTC. A snapshot is kept if any rule keeps
it. The newest verified snapshot of each manager is always kept, as are protected
and locked snapshots and those dated in the future.

A new policy that would remove more than half of a manager's snapshots is refused
without --allow-shrink. A policy is new unless it was the last one applied to that
manager. If the policy keeps hourly or daily snapshots, a snapshot does not count
toward that limit when another from the same day is kept.

With log shipping, every point in time within shipping.keep stays recoverable, so
its deltas and their base snapshots are kept. Older deltas are removed, as are small
deltas that have been merged.

If new snapshots are locked (lock_for in the configuration), --delete also extends
the locks of the kept snapshots, except those that are kept only because they are
locked.

A failing store does not block the others. With several stores, JSON shows the first
at the top level and the rest under "others".
` + exitHelp,
		Example: `  swarmdr snapshot expire --keep-last 3 --keep-daily 7 --keep-weekly 5
  swarmdr snapshot expire --keep-within 30d --delete`,
		Args:    cobra.MaximumNArgs(1),
		PreRunE: func(*cobra.Command, []string) error { return errors.Join(o.parseKeep(), o.Validate()) },
		RunE: o.hostRun(s, nil, func(ctx context.Context, h *host.Host, args []string) error {
			o.expiry.Prefix = strings.Join(args, "")
			o.expiry.Cluster = o.Cluster
			results, err := retention.Expire(ctx, h, o.expiry)
			return errors.Join(printExpiries(s.Out, results, o.json()), err)
		}),
	}
	o.AddFlags(c)
	return c
}

// printExpiries prints nothing if no store has a plan.
func printExpiries(w io.Writer, all []*retention.Result, asJSON bool) error {
	planned := slices.DeleteFunc(slices.Clone(all), func(e *retention.Result) bool { return e.Plan == nil })
	if len(planned) > 0 && asJSON {
		return terminal.WriteJSON(w, struct {
			*retention.Result
			Others []*retention.Result `json:"others,omitempty"`
		}{all[0], all[1:]})
	}
	for _, e := range planned {
		if len(all) > 1 {
			fmt.Fprintln(w, e.Store)
		}
		if err := printExpiry(w, e); err != nil {
			return err
		}
	}
	return nil
}

func printExpiry(w io.Writer, e *retention.Result) error {
	t := terminal.NewTable(w, "NAME", "SIZE", "KEEP", "REASON")
	for _, k := range e.Keep {
		t.Row(k.Name, units.Size(k.Size), "yes", strings.Join(append(k.Reasons, describeUnverified(k.Candidate)...), ", "))
	}
	for _, c := range e.Remove {
		t.Row(c.Name, units.Size(c.Size), "no", strings.Join(describeUnverified(c), ", "))
	}
	for _, name := range e.Orphans {
		t.Row(name, "", "no", "orphaned by an interrupted run")
	}
	if err := t.Flush(); err != nil {
		return err
	}
	if d := e.Deltas; d != nil {
		fmt.Fprintf(w, "deltas: %d kept, %d expired, %d merged into others", d.Stay, d.Old, d.Merged)
		if d.Done != nil {
			fmt.Fprintf(w, "; %d removed, %d locked, %d skipped", d.Done.Removed, d.Done.Locked, d.Done.Spared)
			if d.Done.Deferred > 0 {
				fmt.Fprintf(w, ", %d not tried because an earlier upload is still locked", d.Done.Deferred)
			}
		}
		fmt.Fprintln(w)
	}
	return printExpiryTotals(w, e)
}

func describeUnverified(c snapshot.Candidate) []string {
	if c.Problem == "" {
		return nil
	}
	return []string{"not verified: " + c.Problem}
}

func countOrphans(n int) string { return words.Count(n, "orphaned object", "orphaned objects") }

func printExpiryTotals(w io.Writer, e *retention.Result) error {
	if len(e.Extended) > 0 {
		fmt.Fprintf(w, "Extended the locks of %s.\n", countSnapshots(len(e.Extended)))
	}
	if e.Done == nil {
		why := "Nothing was removed. Use --delete to apply this plan."
		if e.Error != "" {
			why = "Nothing was removed, because the plan was refused."
		}
		_, err := fmt.Fprintf(w, "Would remove %s and %s, and keep %s. %s\n", countSnapshots(len(e.Remove)), countOrphans(len(e.Orphans)), countSnapshots(len(e.Keep)), why)
		return err
	}
	d := e.Done
	for _, name := range d.Locked {
		fmt.Fprintf(w, "Kept %s, because the store has locked it.\n", name)
	}
	for _, name := range d.Spared {
		fmt.Fprintf(w, "Kept %s, because it changed after the plan was made.\n", name)
	}
	_, err := fmt.Fprintf(w, "Removed %s and %s; kept %s.\n", countSnapshots(len(d.Removed)), countOrphans(len(d.Orphans)), countSnapshots(len(e.Keep)+len(e.Remove)-len(d.Removed)))
	return err
}
