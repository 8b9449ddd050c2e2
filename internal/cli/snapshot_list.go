package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

type snapshotListOptions struct {
	snapshotOptions
	long bool
}

func newSnapshotListCommand(s *terminal.Streams) *cobra.Command {
	o := snapshotListOptions{}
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
		RunE: func(c *cobra.Command, args []string) error {
			prefix := ""
			if len(args) > 0 {
				prefix = args[0]
			}
			return runSnapshotList(c.Context(), s, &o, prefix)
		},
	}
	o.AddFlags(c)
	c.Flags().BoolVarP(&o.long, "long", "l", false, "read the manifests too")
	return c
}

func runSnapshotList(ctx context.Context, s *terminal.Streams, o *snapshotListOptions, prefix string) error {
	lib, err := o.openLibrary()
	if err != nil {
		return err
	}
	entries, err := complete(ctx, lib, prefix)
	if err != nil {
		return err
	}
	if len(entries) == 0 {
		fmt.Fprintf(s.Err, "no snapshots in %s\n", lib.URL())
	}
	shipped, err := listChains(ctx, lib.Store, entries)
	if err != nil {
		return err
	}
	if !o.long {
		return printEntries(ctx, s, lib, entries, shipped, o.json())
	}
	manifests, bad := loadAll(ctx, lib, names(entries))
	return errors.Join(printSnapshots(s, manifests, shipped, o.json()), bad)
}

// complete returns the entries that have a manifest.
func complete(ctx context.Context, lib *library, prefix string) ([]snapshot.Entry, error) {
	all, err := snapshot.Entries(ctx, lib.Store, prefix)
	if err != nil {
		return nil, err
	}
	entries := []snapshot.Entry{}
	for _, e := range all {
		if e.Manifest {
			entries = append(entries, e)
		}
	}
	return entries, nil
}

func names(entries []snapshot.Entry) []snapshot.Name {
	var names []snapshot.Name
	for _, e := range entries {
		names = append(names, e.Name)
	}
	return names
}

// loadAll skips manifests that cannot be loaded: a damaged or planted one must not hide
// the others.
func loadAll(ctx context.Context, lib *library, names []snapshot.Name) ([]*snapshot.Manifest, error) {
	manifests, bad := []*snapshot.Manifest{}, failures(nil)
	for _, l := range snapshot.LoadAll(ctx, lib.Store, names, lib.trusted) {
		if l.Err != nil {
			bad.add(l.Err)
			continue
		}
		manifests = append(manifests, l.Manifest)
	}
	return manifests, bad.err()
}

func printEntries(ctx context.Context, s *terminal.Streams, lib *library, entries []snapshot.Entry, shipped chains, asJSON bool) error {
	if asJSON {
		listed := []listedEntry{}
		for _, e := range entries {
			listed = append(listed, listedEntry{e, shipped.after(e.Name)})
		}
		return terminal.WriteJSON(s.Out, listed)
	}
	hosts := hostnames(ctx, lib, entries)
	t := terminal.NewTable(s.Out, "NAME", "HOST", "AGE", "SIZE", "NOTES")
	for _, e := range entries {
		t.Row(e.Name, cmp.Or(hosts[e.Name.Node()], "-"), age(e.Name.Time()), kib(e.Size), strings.Join(notes(e), ", "))
	}
	return errors.Join(t.Flush(), shipped.print(s.Out))
}

// hostnames maps node ids to host names. It reads one manifest per node.
func hostnames(ctx context.Context, lib *library, entries []snapshot.Entry) map[string]string {
	newest, hosts := map[string]snapshot.Name{}, map[string]string{}
	for _, e := range entries {
		newest[e.Name.Node()] = max(newest[e.Name.Node()], e.Name)
	}
	for _, l := range snapshot.LoadAll(ctx, lib.Store, slices.Collect(maps.Values(newest)), lib.trusted) {
		if l.Err == nil {
			hosts[l.Name.Node()] = l.Manifest.Hostname
		}
	}
	return hosts
}

func notes(e snapshot.Entry) []string {
	var notes []string
	for _, n := range []struct {
		is   bool
		what string
	}{{!e.Archive, "no archive"}, {e.Bad, "bad"}, {e.Protected, "protected"}} {
		if n.is {
			notes = append(notes, n.what)
		}
	}
	return notes
}

func printSnapshots(s *terminal.Streams, manifests []*snapshot.Manifest, shipped chains, asJSON bool) error {
	if asJSON {
		listed := []listedManifest{}
		for _, m := range manifests {
			listed = append(listed, listedManifest{m, shipped.after(m.Name)})
		}
		return terminal.WriteJSON(s.Out, listed)
	}
	t := terminal.NewTable(s.Out, "NAME", "HOST", "MODE", "AGE", "SIZE", "INDEX", "SERVICES", "SECRETS", "CONFIGS", "UNLOCK KEY")
	for _, m := range manifests {
		c := m.Contents
		t.Row(m.Name, m.Hostname, modeColumn(m), age(m.Created), kib(m.SealedSize),
			c.Index, c.Objects["service"], c.Objects["secret"], c.Objects["config"], keyColumn(c))
	}
	return errors.Join(t.Flush(), shipped.print(s.Out))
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
