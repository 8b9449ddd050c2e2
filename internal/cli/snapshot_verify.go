package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/pitr"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

type snapshotVerifyOptions struct {
	namedOptions
	identityOptions
	keysOptions
	atOptions
	all    bool
	sample string
	mark   bool
}

func newSnapshotVerifyCommand(s *terminal.Streams) *cobra.Command {
	o := snapshotVerifyOptions{}
	c := &cobra.Command{
		Use:   "verify [NAME|latest]",
		Short: "Check that a snapshot can be restored from",
		Long: `Check a stored snapshot: manifest, signature and digest; and with an identity
everything else: open it, compare each file, decrypt and replay the log, compare
the objects with the manifest. NAME may be any part that occurs in one name; latest
is the newest of a cluster that does not lag behind another and is not marked bad. It
fails if it had to pass over a newer one that is not marked.

With --all every snapshot of every store is checked, and whether those of a store
follow from each other: logs that go backwards, forks and gaps are reported, with
the names of the two snapshots. It fails for a fork or one that goes backwards,
until snapshot protect --accept-breaks says how it came about. --sample reads all
manifests but only some archives; a percentage picks different ones each day. A
failing store does not hold up the others. With several stores, JSON shows the
first at the top level and the rest under "others".

Each snapshot needs the unlock key that was current when it was taken. Give
several, and the manifest picks one. If the key is missing, swarmdr checks only
the digest and prints the key's fingerprint. With --all, that fails only for a
cluster's newest snapshot.

--mark notes beside a snapshot that it is bad, so that snapshot expire does not
count on it, and takes the note away from one that is good.
` + shippedHelp + `A delta that is missing, planted or damaged is a failure. Without an identity, the
signatures, digests and indexes of the deltas after the latest snapshot are checked.
` + exitHelp + `  8    forks, or logs that go backwards, that are not accepted
`,
		Example: `  swarmdr snapshot verify latest
  swarmdr snapshot verify latest -i /root/identity.txt --unlock-key-file /root/unlock.key
  swarmdr snapshot verify --all --sample 10% --mark`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: completeName(&o.snapshotOptions),
		PreRunE:           func(_ *cobra.Command, args []string) error { return o.validate(args) },
		RunE: func(c *cobra.Command, args []string) error {
			return runSnapshotVerify(c.Context(), s, &o, args)
		},
	}
	o.namedOptions.AddFlags(c)
	o.identityOptions.AddFlags(c)
	o.keysOptions.AddFlags(c)
	o.atOptions.AddFlags(c)
	c.Flags().BoolVar(&o.all, "all", false, "check every snapshot")
	c.Flags().StringVar(&o.sample, "sample", "", "with --all: read this `PART` of the archives, as 10% or 2/7")
	c.Flags().BoolVar(&o.mark, "mark", false, "note the outcome in the store")
	return c
}

func (o *snapshotVerifyOptions) validate(args []string) error {
	if len(args) == 0 && !o.all {
		return usagef("want the name of one snapshot, or latest, got 0 arguments")
	}
	if len(args) == 1 && o.all || o.sample != "" && !o.all {
		return usagef("--all takes no name, and --sample needs --all")
	}
	if o.sample != "" {
		if _, err := snapshot.ParseSample(o.sample); err != nil {
			return host.UsageError{Err: err}
		}
	}
	if o.all && o.atText != "" {
		return usagef("--at takes one snapshot, or latest, not --all")
	}
	return errors.Join(o.parseAt(), o.outputOptions.Validate())
}

// verifier checks snapshots one by one. newest holds each cluster's newest snapshot.
type verifier struct {
	*library
	o      *snapshotVerifyOptions
	ids    *snapshot.Identities
	keys   unlockKeys
	newest map[string]snapshot.Name
}

// verdict is the result for one snapshot. Replayed is true if its log was decrypted and
// replayed, Marked if it is marked as bad. NeedsKey is the fingerprint of a missing
// unlock key.
type verdict struct {
	Name     snapshot.Name     `json:"name"`
	Created  time.Time         `json:"created,omitzero"`
	SignedBy string            `json:"signed_by,omitempty"`
	Replayed bool              `json:"replayed"`
	Contents snapshot.Contents `json:"contents,omitzero"`
	Error    string            `json:"error,omitempty"`
	Marked   bool              `json:"marked,omitempty"`
	NeedsKey string            `json:"needs_key,omitempty"`
	// ReplayedTo is how far the shipped log was replayed. Deltas counts those that were
	// checked without an identity.
	ReplayedTo *snapshot.Replayed `json:"replayed_to,omitempty"`
	Deltas     int                `json:"deltas,omitempty"`
	err        error
}

func runSnapshotVerify(ctx context.Context, s *terminal.Streams, o *snapshotVerifyOptions, args []string) error {
	cfg, err := o.Load()
	if err != nil {
		return err
	}
	v := &verifier{library: &library{cfg: cfg}, o: o}
	if v.trusted, err = host.TrustedSigners(cfg); err != nil {
		return err
	}
	if v.ids, err = o.identityOptions.Read(); err != nil {
		return err
	}
	if v.keys, err = o.keysOptions.read(ctx, cfg); err != nil {
		return err
	}
	if o.all {
		return v.verifyStores(ctx, s)
	}
	if v.Store, err = o.storeOptions.Open(cfg); err != nil {
		return err
	}
	found, err := o.latestOptions.Find(ctx, cfg, v.Store, args[0])
	if err != nil {
		return err
	}
	d := v.verifyShipped(ctx, args[0], snapshot.LoadAll(ctx, v.Store, []snapshot.Name{found.Name}, v.trusted)[0])
	err = errors.Join(d.err, found.Passed)
	if o.json() {
		return errors.Join(terminal.WriteJSON(s.Out, d), err)
	}
	if err != nil {
		return err
	}
	return d.print(s)
}

// verify checks one snapshot, and records the result if --mark was given.
func (v *verifier) verify(ctx context.Context, l snapshot.Loaded) verdict {
	d := verdict{Name: l.Name, SignedBy: l.SignedBy, err: l.Err}
	if l.Err == nil {
		d.Created, d.Contents = l.Manifest.Created, l.Manifest.Contents
		d.err = v.checkArchive(ctx, &d, l.Manifest)
	}
	if v.o.mark && ctx.Err() == nil {
		marked, err := snapshot.Record(ctx, v.Store, l.Name, d.err, d.Replayed, userAtHost())
		d.Marked, d.err = marked, errors.Join(d.err, err)
	}
	d.Error = text(d.err)
	return d
}

// checkArchive checks the archive as far as the given keys allow.
func (v *verifier) checkArchive(ctx context.Context, d *verdict, m *snapshot.Manifest) error {
	if v.ids == nil {
		return snapshot.Check(ctx, v.Store, m)
	}
	key, missing := v.keys.forManifest(m)
	if missing != nil {
		d.NeedsKey = m.Contents.KeyFingerprint
		return v.checkUnopened(ctx, m, missing)
	}
	scratch, err := host.StateDir(v.cfg)
	if err != nil {
		return err
	}
	opened, err := snapshot.Fetch(ctx, v.Store, m, v.ids, scratch)
	if err != nil {
		return err
	}
	defer opened.Close()
	d.Replayed = true
	return snapshot.VerifyContents(opened, m, key)
}

// checkUnopened checks a snapshot without its unlock key. With --all, a missing key is an
// error only for the newest of a cluster, which a recovery would use: older ones may
// need a key from before a rotation.
func (v *verifier) checkUnopened(ctx context.Context, m *snapshot.Manifest, missing error) error {
	if !v.o.all {
		return missing
	}
	if v.newest[m.Name.Cluster()] != m.Name {
		missing = nil
	}
	return errors.Join(snapshot.Check(ctx, v.Store, m), missing)
}

func (d verdict) print(s *terminal.Streams) error {
	fmt.Fprintf(s.Out, "%s: good\n", d.Name)
	if d.SignedBy != "" {
		fmt.Fprintf(s.Out, "  signed by %s\n", d.SignedBy)
	} else {
		fmt.Fprintln(s.Out, "  signature not checked: no trusted_signers in the configuration")
	}
	if d.ReplayedTo != nil {
		fmt.Fprintf(s.Out, "  replayed %s\n", d.ReplayedTo)
	}
	if d.Deltas > 0 {
		fmt.Fprintf(s.Out, "  %s after it: digests as signed, no index missing\n", terminal.Count(d.Deltas, "delta", "deltas"))
	}
	c := d.Contents
	if !d.Replayed {
		_, err := fmt.Fprintln(s.Out, "  digest as in the manifest; not opened: no --identity given")
		return err
	}
	_, err := fmt.Fprintf(s.Out, "  opened, decrypted and replayed to index %d: %d services, %d secrets, %d configs, %d networks, %d nodes\n",
		c.Index, c.Objects["service"], c.Objects["secret"], c.Objects["config"], c.Objects["network"], c.Objects["node"])
	return err
}

// verifyShipped checks the snapshot that ref resolved to, and its deltas. A bad delta
// never marks the snapshot as bad.
func (v *verifier) verifyShipped(ctx context.Context, ref string, l snapshot.Loaded) verdict {
	t := v.o.replayTarget(ref, l.Manifest)
	d := verdict{Name: l.Name, err: l.Err}
	if t.At.IsZero() {
		d = v.verify(ctx, l)
	}
	switch {
	case d.err != nil:
	case !t.At.IsZero():
		d.err = v.checkReplay(ctx, &d, t)
	case t.Latest && v.ids == nil:
		d.Deltas, d.err = delta.Check(ctx, v.Store, l.Manifest, v.trusted)
	case t.Latest:
		var shipped bool
		if shipped, d.err = delta.Exists(ctx, v.Store, l.Name.Cluster()); shipped {
			d.err = v.checkReplay(ctx, &d, t)
		}
	}
	d.Error = text(d.err)
	return d
}

// checkReplay builds the directory that a recovery would begin with.
func (v *verifier) checkReplay(ctx context.Context, d *verdict, t pitr.Target) error {
	if v.ids == nil {
		return host.KeyError{Err: host.ErrNoIdentity}
	}
	scratch, err := host.StateDir(v.cfg)
	if err != nil {
		return err
	}
	opened, err := (&pitr.Reader{Store: v.Store, Identities: v.ids, Key: v.keys.forManifest, Trusted: v.trusted, ScratchDir: scratch}).OpenDirectory(ctx, t)
	if err != nil {
		return err
	}
	defer opened.Close()
	m := opened.Manifest
	d.Name, d.Created, d.Contents, d.Replayed, d.ReplayedTo = m.Name, m.Created, m.Contents, true, opened.Replayed
	if _, d.SignedBy, err = snapshot.Load(ctx, v.Store, m.Name, v.trusted); err != nil {
		return err
	}
	return opened.Break
}
