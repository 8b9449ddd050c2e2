package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/verify"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// exitBroken is the exit code for a gap or fork in the history.
const exitBroken = 8

type snapshotVerifyOptions struct {
	namedOptions
	identityOptions
	keysOptions
	atOptions
	all, mark  bool
	sampleText string
	sample     *snapshot.Sample // set by validate
}

func newSnapshotVerifyCommand(s *terminal.Streams) *cobra.Command {
	o := snapshotVerifyOptions{}
	c := &cobra.Command{
		Use:   "verify [NAME|latest]",
		Short: "Verify that a snapshot can be restored",
		Long: `Verify the manifest, signature and digest of a stored snapshot. With an identity,
also decrypt the archive, compare each file, decrypt and replay the log, and compare
the objects with the manifest. NAME may be any unique part of a name. latest is the
newest snapshot of a cluster that does not lag behind another and is not marked bad.
The command fails if it had to skip a newer snapshot that is not marked bad.

With --all, every snapshot of every store is checked, and the shipped log of every
timeline. Gaps and forks are reported with the names of two snapshots: a log that
goes backwards or forks without a recovery, timelines that were live at once, and
gaps in the shipped log. They fail until snapshot protect --accept-breaks records
their cause. A gap between snapshots is only reported. --sample reads all manifests,
but only some archives and older deltas. A percentage picks different ones each day.
A failing store does not block the others. With several stores, JSON shows the first
at the top level and the rest under "others".

Each snapshot needs the unlock key that was current when it was taken. If you pass
several keys, the manifest selects one. If the key is missing, swarmdr checks only
the digest and prints the key's fingerprint. With --all, that fails only for a
cluster's newest snapshot.

--mark stores a bad marker next to a snapshot that fails, so that "snapshot expire"
does not rely on it. It removes the marker from a snapshot that passes.
` + shippedHelp + `A delta that is missing, forged or damaged is a failure. Without an identity, the
signatures, digests and indexes of the deltas after the latest snapshot are checked.
` + exitHelp + `  8    forks, logs that go backwards, or gaps in the shipped log, that are not accepted
`,
		Example: `  swarmdr snapshot verify latest
  swarmdr snapshot verify latest --kit swarmdr-kit.txt
  swarmdr snapshot verify --all --sample 10% --mark`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: o.completeName,
		PreRunE:           func(_ *cobra.Command, args []string) error { return o.validate(args) },
		RunE: o.hostRun(s, nil, func(ctx context.Context, h *host.Host, args []string) error {
			how := verify.Options{Identities: o.Identities, Keys: o.KeySources, Mark: o.mark, By: userAtHost()}
			if o.all {
				results, err := verify.Stores(ctx, h, how, o.sample)
				return errors.Join(printVerifiedStores(s.Out, results, o.json()), err)
			}
			r, err := verify.Snapshot(ctx, h, how, args[0], o.Latest, o.at.PointInTime)
			if r != nil && o.json() {
				return errors.Join(terminal.WriteJSON(s.Out, r), err)
			}
			if err != nil {
				return err
			}
			return printVerified(s.Out, r)
		}),
	}
	addFlags(c, &o.namedOptions, &o.identityOptions, &o.keysOptions, &o.atOptions)
	c.Flags().BoolVar(&o.all, "all", false, "check every snapshot")
	c.Flags().StringVar(&o.sampleText, "sample", "", "with --all, read only this `PART` of the archives and deltas, such as 10% or 2/7")
	c.Flags().BoolVar(&o.mark, "mark", false, "set or clear the snapshot's bad marker in the store")
	return c
}

func (o *snapshotVerifyOptions) validate(args []string) error {
	if len(args) == 0 && !o.all {
		return usagef("expected the name of one snapshot, or latest, got 0 arguments")
	}
	if (len(args) == 1 && o.all) || (o.sampleText != "" && !o.all) {
		return usagef("--all takes no name, and --sample needs --all")
	}
	if o.sampleText != "" {
		sample, err := snapshot.ParseSample(o.sampleText)
		if err != nil {
			return host.UsageError{Err: err}
		}
		o.sample = &sample
	}
	if o.all && o.at.text != "" {
		return usagef("--at takes one snapshot, or latest, not --all")
	}
	if o.all && o.Timeline != "" {
		return errTimelineWithAll
	}
	return o.outputOptions.Validate()
}

func printVerified(w io.Writer, d *verify.Result) error {
	fmt.Fprintf(w, "%s: good\n", d.Name)
	if d.SignedBy != "" {
		fmt.Fprintf(w, "  signed by %s\n", d.SignedBy)
	} else {
		fmt.Fprintln(w, "  signature not checked: no trusted_signers in the configuration")
	}
	if d.Timeline != "" {
		fmt.Fprintf(w, "  timeline %s\n", d.Timeline)
	}
	if d.ReplayedTo != nil {
		fmt.Fprintf(w, "  replayed %s\n", d.ReplayedTo)
	}
	if d.Deltas > 0 {
		fmt.Fprintf(w, "  %s after it: digests match the signatures, no index missing\n", words.Count(d.Deltas, "delta", "deltas"))
	}
	c := d.Contents
	if !d.Replayed {
		_, err := fmt.Fprintln(w, "  digest matches the manifest; not decrypted without --identity")
		return err
	}
	_, err := fmt.Fprintf(w, "  decrypted and replayed to index %d: %s\n", c.Index, countObjects(c.Objects))
	return err
}

// printVerifiedStores prints nothing if no store could be listed.
func printVerifiedStores(w io.Writer, all []*verify.StoreResult, asJSON bool) error {
	listed := slices.DeleteFunc(slices.Clone(all), func(r *verify.StoreResult) bool { return r.Breaks == nil })
	if len(listed) > 0 && asJSON {
		return terminal.WriteJSON(w, struct {
			*verify.StoreResult
			Others []*verify.StoreResult `json:"others,omitempty"`
		}{all[0], all[1:]})
	}
	for _, r := range listed {
		if len(all) > 1 {
			fmt.Fprintln(w, r.Store)
		}
		if err := printVerifiedStore(w, r); err != nil {
			return err
		}
	}
	return nil
}

func printVerifiedStore(w io.Writer, r *verify.StoreResult) error {
	t := terminal.NewTable(w, "NAME", "RESULT", "INDEX")
	for _, d := range r.Snapshots {
		index := fmt.Sprint(d.Contents.Index)
		if d.Timeline != "" {
			index += " of timeline " + d.Timeline
		}
		t.Row(d.Name, describeVerified(d), index)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	for _, b := range r.Breaks {
		fmt.Fprintf(w, "%s: %s\n  %s\n  %s\n", b.Kind, b.Words, b.Names[0], b.Names[1])
		if b.Accepted != nil {
			fmt.Fprintf(w, "  accepted: %s\n", formatMarker(b.Accepted))
		}
	}
	if r.Deltas+r.DeltasSkipped > 0 {
		fmt.Fprintf(w, "shipped log: %s read, %d skipped\n", words.Count(r.Deltas, "delta", "deltas"), r.DeltasSkipped)
	}
	if r.NeedKey > 0 {
		fmt.Fprintf(w, "%s not decrypted: the unlock key was not given\n", countSnapshots(r.NeedKey))
	}
	_, err := fmt.Fprintf(w, "Checked %s and skipped %d; found %s.\n", countSnapshots(len(r.Snapshots)), r.Skipped, words.Count(len(r.Breaks), "gap or fork", "gaps or forks"))
	return err
}

func describeVerified(d verify.Result) string {
	switch {
	case d.Error != "":
		return d.Error
	case d.Replayed:
		return "good"
	case d.NeedsKey != "":
		return "digest good, not decrypted: needs the unlock key " + d.NeedsKey
	}
	return "digest good, not decrypted"
}
