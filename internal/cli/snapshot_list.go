package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/ops/catalog"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func newSnapshotListCommand(s *terminal.Streams) *cobra.Command {
	o, long := snapshotOptions{}, false
	c := &cobra.Command{
		Use:   "list [PREFIX]",
		Short: "List the snapshots in a store",
		Long: `List the complete snapshots in a store whose names begin with PREFIX. Names are
CLUSTER/NODE/TIME. The host name is from the newest manifest of each node; with --long
each manifest is read, and its signature is checked.

Where the log is shipped, a second table has a line for each chain of deltas without a
gap. In JSON, next_chain is the first chain that ends after a snapshot was taken.
` + exitHelp,
		Example: "  swarmdr snapshot list --store file:///var/lib/swarmdr/snapshots -o json",
		Args:    cobra.MaximumNArgs(1),
		RunE: o.catalogRun(s, func(ctx context.Context, cat *catalog.Catalog, args []string) error {
			entries, err := cat.Entries(ctx, strings.Join(args, ""))
			if err != nil {
				return err
			}
			if len(entries) == 0 {
				fmt.Fprintf(s.Err, "no snapshots in %s\n", cat.URL())
			}
			shipped, err := cat.Chains(ctx, entries)
			if err != nil {
				return err
			}
			if !long {
				return printEntries(ctx, s, cat, entries, shipped, o.json())
			}
			manifests, err := cat.Manifests(ctx, entries)
			return errors.Join(printSnapshots(s, manifests, shipped, o.json()), err)
		}),
	}
	o.AddFlags(c)
	c.Flags().BoolVarP(&long, "long", "l", false, "read the manifests too")
	return c
}

func printEntries(ctx context.Context, s *terminal.Streams, cat *catalog.Catalog, entries []snapshot.Entry, shipped catalog.Chains, asJSON bool) error {
	if asJSON {
		listed := []listedEntry{}
		for _, e := range entries {
			listed = append(listed, listedEntry{e, shipped.After(e.Name)})
		}
		return terminal.WriteJSON(s.Out, listed)
	}
	hosts := cat.Hostnames(ctx, entries)
	t := terminal.NewTable(s.Out, "NAME", "HOST", "AGE", "SIZE", "NOTES")
	for _, e := range entries {
		t.Row(e.Name, cmp.Or(hosts[e.Name.Node()], "-"), age(e.Name.Time()), kib(e.Size), notesColumn(e))
	}
	return errors.Join(t.Flush(), printChains(s.Out, shipped))
}

func notesColumn(e snapshot.Entry) string {
	var notes []string
	if !e.Archive {
		notes = append(notes, "no archive")
	}
	if e.Bad {
		notes = append(notes, "bad")
	}
	if e.Protected {
		notes = append(notes, "protected")
	}
	return strings.Join(notes, ", ")
}

func printSnapshots(s *terminal.Streams, manifests []*snapshot.Manifest, shipped catalog.Chains, asJSON bool) error {
	if asJSON {
		listed := []listedManifest{}
		for _, m := range manifests {
			listed = append(listed, listedManifest{m, shipped.After(m.Name)})
		}
		return terminal.WriteJSON(s.Out, listed)
	}
	t := terminal.NewTable(s.Out, "NAME", "HOST", "MODE", "AGE", "SIZE", "INDEX", "SERVICES", "SECRETS", "CONFIGS", "UNLOCK KEY")
	for _, m := range manifests {
		c := m.Contents
		t.Row(m.Name, m.Hostname, modeColumn(m), age(m.Created), kib(m.SealedSize),
			c.Index, c.Objects["service"], c.Objects["secret"], c.Objects["config"], keyColumn(c))
	}
	return errors.Join(t.Flush(), printChains(s.Out, shipped))
}

func age(at time.Time) time.Duration { return time.Since(at).Round(time.Second) }

func kib(bytes int64) string { return fmt.Sprintf("%d KiB", (bytes+1023)>>10) }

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
		NextChain *delta.Span `json:"next_chain,omitempty"`
	}
	listedManifest struct {
		*snapshot.Manifest
		NextChain *delta.Span `json:"next_chain,omitempty"`
	}
)

func printChains(w io.Writer, c catalog.Chains) error {
	if len(c) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t := terminal.NewTable(w, "SHIPPED LOG OF", "INDEXES", "FROM", "UNTIL", "AGE", "SIZE")
	for _, cluster := range slices.Sorted(maps.Keys(c)) {
		for _, s := range c[cluster] {
			t.Row(cluster, fmt.Sprintf("%d-%d", s.First, s.Last), s.From.Format(time.RFC3339), s.Until.Format(time.RFC3339), age(s.Until), kib(s.Size))
		}
	}
	return t.Flush()
}
