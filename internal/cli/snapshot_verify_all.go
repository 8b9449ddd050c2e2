package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// verdicts is the result for a whole store. Skipped counts the snapshots outside the
// sample, NeedKey those without their unlock key. Breaks is nil if the store could not
// be listed.
type verdicts struct {
	Store     string           `json:"store,omitempty"`
	Snapshots []verdict        `json:"snapshots"`
	Skipped   int              `json:"skipped"`
	NeedKey   int              `json:"need_key"`
	Breaks    []snapshot.Break `json:"breaks"`
	Error     string           `json:"error,omitempty"`
	// Others are the results of the other stores. It is set only for the first store.
	Others []*verdicts `json:"others,omitempty"`
}

// verifyStores checks each store, even if another store failed.
func (v *verifier) verifyStores(ctx context.Context, s *terminal.Streams) error {
	var found []*verdicts
	var failed error
	for _, c := range v.o.Chosen(v.cfg) {
		r := &verdicts{Snapshots: []verdict{}}
		err := v.verifyStore(ctx, c, r)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		r.Error, failed = text(err), errors.Join(failed, err)
		found = append(found, r)
	}
	return errors.Join(printVerdicts(s, found, v.o.json()), failed)
}

func (v *verifier) verifyStore(ctx context.Context, c config.Store, r *verdicts) (err error) {
	if v.Store, err = host.OpenStore(c); err != nil {
		return err
	}
	r.Store = v.URL()
	every, err := snapshot.List(ctx, v.Store, "")
	if err != nil {
		return err
	}
	chosen, err := v.chosen(every)
	if err != nil {
		return err
	}
	v.newest = newestNames(every)
	var failed failures
	var manifests []*snapshot.Manifest
	reads := map[snapshot.Name]bool{}
	for _, name := range chosen {
		reads[name] = true
	}
	for _, l := range snapshot.LoadAll(ctx, v.Store, every, v.trusted) {
		if l.Err == nil {
			manifests = append(manifests, l.Manifest)
		}
		if !reads[l.Name] {
			r.Skipped++
			failed.add(l.Err)
			continue
		}
		slog.Info("verify " + string(l.Name))
		d := v.verify(ctx, l)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		r.Snapshots = append(r.Snapshots, d)
		failed.add(d.err)
		if d.NeedsKey != "" {
			r.NeedKey++
		}
	}
	for _, m := range manifests {
		if v.newest[m.Name.Cluster()] == m.Name {
			_, err := delta.Check(ctx, v.Store, m, v.trusted)
			failed.add(err)
		}
	}
	r.Breaks, err = v.breaks(ctx, manifests)
	return errors.Join(failed.err(), err)
}

// chosen returns the snapshots whose archives are read.
func (v *verifier) chosen(every []snapshot.Name) ([]snapshot.Name, error) {
	if v.o.sample == "" {
		return every, nil
	}
	sample, err := snapshot.ParseSample(v.o.sample)
	if err != nil {
		return nil, host.UsageError{Err: err}
	}
	return sample.Pick(every, time.Now()), nil
}

// printVerdicts prints nothing if no store could be listed.
func printVerdicts(s *terminal.Streams, all []*verdicts, asJSON bool) error {
	listed := slices.DeleteFunc(slices.Clone(all), func(r *verdicts) bool { return r.Breaks == nil })
	if len(listed) == 0 {
		return nil
	}
	if asJSON {
		all[0].Others = all[1:]
		return terminal.WriteJSON(s.Out, all[0])
	}
	for _, r := range listed {
		if len(all) > 1 {
			fmt.Fprintln(s.Out, r.Store)
		}
		if err := r.print(s); err != nil {
			return err
		}
	}
	return nil
}

func (r *verdicts) print(s *terminal.Streams) error {
	t := terminal.NewTable(s.Out, "NAME", "RESULT", "INDEX")
	for _, d := range r.Snapshots {
		t.Row(d.Name, d.result(), d.Contents.Index)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	for _, b := range r.Breaks {
		printBreak(s, b)
	}
	if r.NeedKey > 0 {
		fmt.Fprintf(s.Out, "%d not opened: the unlock key was not given\n", r.NeedKey)
	}
	_, err := fmt.Fprintf(s.Out, "%d verified, %d left out, %d breaks\n", len(r.Snapshots), r.Skipped, len(r.Breaks))
	return err
}

func (d verdict) result() string {
	switch {
	case d.err != nil:
		return d.Error
	case d.Replayed:
		return "good"
	}
	if d.NeedsKey != "" {
		return "digest good, not opened: needs the unlock key " + d.NeedsKey
	}
	return "digest good, not opened"
}

func newestNames(every []snapshot.Name) map[string]snapshot.Name {
	newest := map[string]snapshot.Name{}
	for _, name := range every {
		if cluster := name.Cluster(); name.Time().After(newest[cluster].Time()) {
			newest[cluster] = name
		}
	}
	return newest
}

// exitBroken is the exit code for snapshots that do not follow from each other.
const exitBroken = 8

// errBreaks reports a fork, or a log that went backwards, that nobody has accepted.
var errBreaks = errors.New("the snapshots do not follow from each other")

// breaks compares the snapshots with each other, and marks the breaks that were
// accepted.
func (v *verifier) breaks(ctx context.Context, manifests []*snapshot.Manifest) ([]snapshot.Break, error) {
	breaks := snapshot.Chain(manifests)
	if countGraveBreaks(breaks) == 0 {
		return breaks, nil
	}
	kept, err := snapshot.Protections(ctx, v.Store, "")
	snapshot.Accept(breaks, kept)
	if n := countGraveBreaks(breaks); n > 0 {
		err = errors.Join(err, fmt.Errorf("%w: %d of the breaks are forks or go backwards, and are not accepted", errBreaks, n))
	}
	return breaks, err
}

func countGraveBreaks(breaks []snapshot.Break) int {
	n := 0
	for _, b := range breaks {
		if b.Grave() {
			n++
		}
	}
	return n
}

func printBreak(s *terminal.Streams, b snapshot.Break) {
	fmt.Fprintf(s.Out, "%s: %s\n  %s\n  %s\n", b.Kind, b.Words, b.Names[0], b.Names[1])
	if m := b.Accepted; m != nil {
		fmt.Fprintf(s.Out, "  accepted: %s (%s, %s)\n", m.Reason, m.By, m.At.Format(time.RFC3339))
	}
}
