package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func newSnapshotShowCommand(s *terminal.Streams) *cobra.Command {
	o := namedOptions{}
	c := &cobra.Command{
		Use:   "show NAME|latest",
		Short: "Show what a snapshot holds",
		Long: `Show the manifest of a snapshot: which manager and moment it is from, what it
holds, which unlock key opens it, whose identities do, and who signed it. The
archive is not read. NAME may be any part that occurs in one name.
` + exitHelp,
		Example: `  swarmdr snapshot show latest
  swarmdr snapshot show latest -o json`,
		Args:              oneArg("the name of one snapshot, or latest"),
		ValidArgsFunction: completeName(&o.snapshotOptions),
		RunE:              func(c *cobra.Command, args []string) error { return runSnapshotShow(c.Context(), s, &o, args[0]) },
	}
	o.AddFlags(c)
	return c
}

// shown is a manifest, with the markers and the lock in the store.
type shown struct {
	*snapshot.Manifest
	SignedBy    string           `json:"signed_by,omitempty"`
	Protected   *snapshot.Marker `json:"protected,omitempty"`
	Bad         *snapshot.Marker `json:"bad,omitempty"`
	LockedUntil time.Time        `json:"locked_until,omitzero"`
}

func runSnapshotShow(ctx context.Context, s *terminal.Streams, o *namedOptions, ref string) error {
	lib, err := o.openLibrary()
	if err != nil {
		return err
	}
	l, err := lib.find(ctx, ref, o.latestOptions)
	if err != nil {
		return err
	}
	d := shown{Manifest: l.Manifest, SignedBy: l.SignedBy}
	if err := d.readMarkers(ctx, lib.Store); err != nil {
		return err
	}
	if o.json() {
		return terminal.WriteJSON(s.Out, d)
	}
	return d.print(s)
}

func (d *shown) readMarkers(ctx context.Context, store snapshot.Store) error {
	kept, err := snapshot.Protections(ctx, store, string(d.Name))
	failed, badErr := snapshot.Failures(ctx, store, string(d.Name))
	if len(kept) > 0 {
		d.Protected = &kept[0]
	}
	if len(failed) > 0 {
		d.Bad = &failed[0]
	}
	if err := errors.Join(err, badErr); err != nil {
		return err
	}
	locks, ok := store.(snapshot.Locker)
	if !ok {
		return nil
	}
	d.LockedUntil, err = locks.LockedUntil(ctx, d.Name.Archive())
	if errors.Is(err, snapshot.ErrNotExist) { // list and verify report this
		return nil
	}
	return err
}

func (d *shown) print(s *terminal.Streams) error {
	c := d.Contents
	fmt.Fprintln(s.Out, d.Name)
	t := terminal.NewTable(s.Out, "", "")
	t.Row("  manager", fmt.Sprintf("%s, node %s, %s", d.Hostname, c.NodeID, c.Address))
	t.Row("  engine", d.Engine)
	t.Row("  cluster", c.ClusterID)
	t.Row("  taken", fmt.Sprintf("%s, %s ago, %s", d.Created.Format(time.RFC3339), age(d.Created), d.mode()))
	if d.DurationMS > 0 {
		t.Row("  took", fmt.Sprintf("%.1f s until it was stored and read back", float64(d.DurationMS)/1000))
	}
	t.Row("  log", fmt.Sprintf("index %d of term %d, %d voters", c.Index, c.Term, c.Voters))
	t.Row("  objects", counts(c.Objects))
	t.Row("  unlock key", keyColumn(c))
	t.Row("  certificate", "until "+c.CertificateExpires.Format(time.RFC3339))
	t.Row("  archive", fmt.Sprintf("%s of %d files, SHA-256 %s", kib(d.SealedSize), len(d.Files), d.SealedSHA256))
	t.Row("  sealed to", strings.Join(d.Recipients, ", "))
	t.Row("  signed by", d.signature())
	if d.Protected != nil {
		t.Row("  protected", note(d.Protected))
	}
	if d.Bad != nil {
		t.Row("  bad", note(d.Bad))
	}
	if !d.LockedUntil.IsZero() {
		t.Row("  locked", "until "+d.LockedUntil.Format(time.RFC3339))
	}
	return t.Flush()
}

func (d *shown) mode() string {
	if d.Mode == snapshot.Hot && d.Unmarked {
		return "hot, without a mark: it may lack the last acknowledged writes"
	}
	if d.Mode == snapshot.Hot {
		return "hot"
	}
	return fmt.Sprintf("cold, the engine was down for %.1f s", float64(d.DownMS)/1000)
}

func (d *shown) signature() string {
	if d.SignedBy == "" {
		return "not checked: no trusted_signers in the configuration"
	}
	return d.SignedBy
}

func note(m *snapshot.Marker) string {
	return fmt.Sprintf("%s (%s, %s)", m.Reason, m.By, m.At.Format(time.RFC3339))
}
