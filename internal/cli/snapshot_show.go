package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/ops/catalog"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func newSnapshotShowCommand(s *terminal.Streams) *cobra.Command {
	o := namedOptions{}
	c := &cobra.Command{
		Use:   "show NAME|latest",
		Short: "Show the manifest of a snapshot",
		Long: `Show the manifest of a snapshot: its manager and time, its contents, the unlock key
that it needs, its recipients, and its signer. The archive is not read. NAME may be
any unique part of a name.
` + exitHelp,
		Example: `  swarmdr snapshot show latest
  swarmdr snapshot show latest -o json`,
		Args:              oneArg("the name of one snapshot, or latest"),
		ValidArgsFunction: o.completeName,
		RunE: o.catalogRun(s, func(ctx context.Context, cat *catalog.Catalog, args []string) error {
			d, err := cat.Describe(ctx, args[0], o.Latest)
			if err != nil {
				return err
			}
			if o.json() {
				return terminal.WriteJSON(s.Out, d)
			}
			return printDetails(s.Out, d)
		}),
	}
	o.AddFlags(c)
	return c
}

func printDetails(w io.Writer, d *catalog.Details) error {
	c := d.Contents
	fmt.Fprintln(w, d.Name)
	t := terminal.NewTable(w, "", "")
	t.Row("  manager", fmt.Sprintf("%s, node %s, %s", d.Hostname, c.NodeID, c.Address))
	t.Row("  engine", d.Engine)
	t.Row("  cluster", c.ClusterID)
	if d.Timeline != nil {
		t.Row("  timeline", describeTimeline(d.Timeline))
	}
	t.Row("  taken", fmt.Sprintf("%s, %s ago, %s", units.Timestamp(d.Created), age(d.Created), describeMode(d.Manifest)))
	if d.DurationMS > 0 {
		t.Row("  took", units.Seconds(time.Duration(d.DurationMS)*time.Millisecond)+" until it was stored and read back")
	}
	t.Row("  log", fmt.Sprintf("index %d of term %d, %s", c.Index, c.Term, words.Count(c.Voters, "voter", "voters")))
	t.Row("  objects", counts(c.Objects))
	t.Row("  unlock key", keyColumn(c))
	t.Row("  certificate", "expires "+units.Timestamp(c.CertificateExpires))
	t.Row("  archive", fmt.Sprintf("%s of %d files, SHA-256 %s", units.Size(d.SealedSize), len(d.Files), d.SealedSHA256))
	t.Row("  encrypted to", strings.Join(d.Recipients, ", "))
	t.Row("  signed by", cmp.Or(d.SignedBy, "not checked: no trusted_signers in the configuration"))
	if d.Protected != nil {
		t.Row("  protected", formatMarker(d.Protected))
	}
	if d.Bad != nil {
		t.Row("  bad", formatMarker(d.Bad))
	}
	if !d.LockedUntil.IsZero() {
		t.Row("  locked", snapshot.DescribeLock(d.LockedUntil))
	}
	return t.Flush()
}

func describeTimeline(t *snapshot.Timeline) string {
	return sanitize.Text(fmt.Sprintf("%s, forked from %s after index %d at %s, cause %s",
		t.ID, cmp.Or(t.Parent, "its parent"), t.ForkIndex, timeColumn(t.Started), cmp.Or(t.Cause, "unknown")))
}

func describeMode(d *snapshot.Manifest) string {
	if d.Mode == snapshot.Hot && d.Unmarked {
		return "hot, without a write barrier, so it may lack the last acknowledged writes"
	}
	if d.Mode == snapshot.Hot {
		return "hot"
	}
	return "cold, dockerd was down for " + units.Seconds(time.Duration(d.DownMS)*time.Millisecond)
}

func formatMarker(m *snapshot.Marker) string {
	return fmt.Sprintf("%s (%s, %s)", m.Reason, m.By, units.Timestamp(m.At))
}
