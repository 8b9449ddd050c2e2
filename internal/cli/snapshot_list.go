package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/ops/catalog"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func newSnapshotListCommand(s *terminal.Streams) *cobra.Command {
	o := snapshotOptions{}
	long := false
	c := &cobra.Command{
		Use:        "list [PREFIX]",
		SuggestFor: []string{"ls"},
		Short:      "List the snapshots in a store",
		Long: `List the complete snapshots in a store whose names begin with PREFIX, the newest last.
Names are CLUSTER/NODE/TIME. --long shows more of each manifest, and fails if one is
damaged or not trusted. Without it, only the newest 500 are read, unless they show a fork.

After a recovery or a fork, a second table shows the timelines. Their IDs are what
--timeline takes. The state is "latest" for the one that a recovery uses by default,
"ended" for one that a newer one has replaced, and "rival" if two were written at once.

With log shipping, the last table has a line for each chain of deltas without a gap.
In JSON, each snapshot has timeline_id, timeline_status, and next_chain, which is
the first chain of its timeline that ends after it was taken.
` + exitHelp,
		Example: "  swarmdr snapshot list --store file:///var/lib/swarmdr/snapshots -o json",
		Args:    cobra.MaximumNArgs(1),
		RunE: o.catalogRun(s, func(ctx context.Context, cat *catalog.Catalog, args []string) error {
			l, err := cat.List(ctx, strings.Join(args, ""), long)
			if err != nil {
				return err
			}
			if len(l.Entries) == 0 {
				fmt.Fprintf(s.Err, "no snapshots in %s\n", cat.URL())
			}
			for _, text := range l.Warnings {
				s.Notice("warning: " + sanitize.Text(text))
			}
			if !long {
				return printEntries(s.Out, l, o.json())
			}
			return errors.Join(printSnapshots(s.Out, l, o.json()), l.Unloadable)
		}),
	}
	o.AddFlags(c)
	c.Flags().BoolVarP(&long, "long", "l", false, "show more of each manifest")
	return c
}

func printEntries(w io.Writer, l *catalog.Listing, asJSON bool) error {
	if asJSON {
		listed := []listedEntry{}
		for _, e := range l.Entries {
			listed = append(listed, listedEntry{e, historyOf(l, e.Name)})
		}
		return terminal.WriteJSON(w, listed)
	}
	t := terminal.NewTable(w, withTimeline(l, "TIMELINE", "NAME", "HOST", "AGE", "SIZE", "NOTES")...)
	for _, e := range slices.SortedStableFunc(slices.Values(l.Entries), func(a, b snapshot.Entry) int { return a.Name.Time().Compare(b.Name.Time()) }) {
		hostname := l.Hostnames[e.Name.Node()]
		timeline := ""
		if m := l.Manifests[e.Name]; m != nil {
			hostname, timeline = m.Hostname, m.TimelineID()
		}
		t.Row(withTimeline(l, cmp.Or(timeline, "-"), e.Name, cmp.Or(hostname, "-"), age(e.Name.Time()), units.Size(e.Size), notesColumn(e, l.Points[e.Name]))...)
	}
	return errors.Join(t.Flush(), printTimelines(w, l), printChains(w, l))
}

// withTimeline makes timeline the second cell of a row, unless there is only the initial one.
func withTimeline(l *catalog.Listing, timeline any, cells ...any) []any {
	if l.HasForks() {
		return slices.Insert(cells, 1, timeline)
	}
	return cells
}

func notesColumn(e snapshot.Entry, point string) string {
	var notes []string
	if !e.Archive {
		notes = append(notes, "no archive")
	}
	if e.Bad {
		notes = append(notes, "bad")
	}
	if point != "" {
		notes = append(notes, "point "+point)
	}
	if e.Protected {
		notes = append(notes, "protected with its data")
	}
	return strings.Join(notes, ", ")
}

func printSnapshots(w io.Writer, l *catalog.Listing, asJSON bool) error {
	listed := []listedManifest{}
	for _, e := range l.Entries {
		if m := l.Manifests[e.Name]; m != nil {
			listed = append(listed, listedManifest{m, historyOf(l, m.Name)})
		}
	}
	if asJSON {
		return terminal.WriteJSON(w, listed)
	}
	slices.SortStableFunc(listed, func(a, b listedManifest) int { return a.Created.Compare(b.Created) })
	t := terminal.NewTable(w, withTimeline(l, "TIMELINE", "NAME", "HOST", "MODE", "AGE", "SIZE", "INDEX", "SERVICES", "SECRETS", "CONFIGS", "UNLOCK KEY")...)
	for _, m := range listed {
		c := m.Contents
		t.Row(withTimeline(l, m.ID, m.Name, m.Hostname, modeColumn(m.Manifest), age(m.Created), units.Size(m.SealedSize),
			c.Index, c.Objects["service"], c.Objects["secret"], c.Objects["config"], keyColumn(c))...)
	}
	return errors.Join(t.Flush(), printTimelines(w, l), printChains(w, l))
}

func age(at time.Time) string { return units.Age(time.Since(at)) }

func modeColumn(m *snapshot.Manifest) string {
	if m.Unmarked {
		return string(m.Mode) + ", unmarked"
	}
	return string(m.Mode)
}

func keyColumn(c snapshot.Contents) string {
	if !c.Autolock {
		return "none needed"
	}
	return c.KeyFingerprint
}

// listedEntry and listedManifest are the elements of snapshot list in JSON.
type (
	listedEntry struct {
		snapshot.Entry
		listedHistory
	}
	listedManifest struct {
		*snapshot.Manifest
		listedHistory
	}
	listedHistory struct {
		Point     string            `json:"point,omitempty"`
		ID        string            `json:"timeline_id,omitempty"`
		Status    *catalog.Timeline `json:"timeline_status,omitempty"`
		NextChain *delta.Span       `json:"next_chain,omitempty"`
	}
)

func historyOf(l *catalog.Listing, name snapshot.Name) listedHistory {
	h := listedHistory{Point: l.Points[name], Status: l.TimelineOf(name), NextChain: l.ChainAfter(name)}
	if m := l.Manifests[name]; m != nil {
		h.ID = m.TimelineID()
	}
	return h
}

func printTimelines(w io.Writer, l *catalog.Listing) error {
	if !l.HasForks() {
		return nil
	}
	fmt.Fprintln(w)
	table := terminal.NewTable(w, "CLUSTER", "TIMELINE", "PARENT", "FORK INDEX", "STARTED", "CAUSE", "LAST INDEX", "LAST WRITE", "STATE")
	for _, t := range l.Timelines {
		fork := "-"
		cause := "-"
		state := "rival"
		if t.ID != snapshot.InitialTimeline {
			fork, cause = fmt.Sprint(t.ForkIndex), sanitize.Text(cmp.Or(t.Cause, "unknown"))
		}
		if t.Latest {
			state = "latest"
		} else if t.Ended {
			state = "ended"
		}
		table.Row(t.Cluster, t.ID, cmp.Or(t.Parent, "-"), fork, timeColumn(t.Started), cause, t.Last, timeColumn(t.Until), state)
	}
	return table.Flush()
}

func timeColumn(at time.Time) string {
	if at.IsZero() {
		return "-"
	}
	return units.Timestamp(at)
}

func printChains(w io.Writer, l *catalog.Listing) error {
	if !slices.ContainsFunc(l.Timelines, func(t *catalog.Timeline) bool { return len(t.Chains) > 0 }) {
		return nil
	}
	fmt.Fprintln(w)
	table := terminal.NewTable(w, withTimeline(l, "TIMELINE", "SHIPPED LOG OF", "INDEXES", "FROM", "UNTIL", "AGE", "SIZE")...)
	for _, t := range l.Timelines {
		for _, s := range t.Chains {
			table.Row(withTimeline(l, t.ID, t.Cluster, fmt.Sprintf("%d-%d", s.First, s.Last), timeColumn(s.From), timeColumn(s.Until), age(s.Until), units.Size(s.Size))...)
		}
	}
	return table.Flush()
}
