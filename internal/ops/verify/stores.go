package verify

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/errlist"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// ErrBreaks reports a fork, a log that went backwards, or a gap in the shipped log, that has not been
// accepted.
var ErrBreaks = errors.New("the snapshot history has gaps or forks")

// StoreResult is the outcome for a whole store. Skipped counts the snapshots outside the sample, and
// NeedKey counts the snapshots without their unlock key. Breaks is nil if the store could not be
// listed.
type StoreResult struct {
	Store     string   `json:"store,omitempty"`
	Snapshots []Result `json:"snapshots"`
	Skipped   int      `json:"skipped"`
	NeedKey   int      `json:"need_key"`
	// Deltas counts the deltas that were read, and DeltasSkipped counts the deltas outside the sample.
	Deltas        int              `json:"deltas"`
	DeltasSkipped int              `json:"deltas_skipped"`
	Breaks        []snapshot.Break `json:"breaks"`
	Error         string           `json:"error,omitempty"`
}

// Stores checks the snapshots of each store, even if another store fails, and whether they
// follow from each other. It reads every manifest, and the archives and deltas of the sample, or all if
// sample is nil. It returns no results if it could not begin or was interrupted.
func Stores(ctx context.Context, h *host.Host, o Options, sample *snapshot.Sample) (results []*StoreResult, err error) {
	v, err := newVerifier(ctx, h, o)
	if err != nil {
		return nil, err
	}
	for _, c := range h.StoreConfigs() {
		r := &StoreResult{Snapshots: []Result{}}
		failed := v.verifyStore(ctx, c, sample, r)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		r.Error, err = errlist.Text(failed), errors.Join(err, failed)
		results = append(results, r)
	}
	return results, err
}

func (v *verifier) verifyStore(ctx context.Context, c config.Store, sample *snapshot.Sample, r *StoreResult) (err error) {
	if v.store, err = v.host.OpenMounted(c); err != nil {
		return err
	}
	r.Store = v.store.URL()
	names, err := snapshot.List(ctx, v.store, "")
	if err != nil {
		return err
	}
	v.newest, v.roots = newestNames(names), map[snapshot.Name][]*x509.Certificate{}
	sampled := pick(names, sample)
	var failed errlist.List
	var manifests []*snapshot.Manifest
	loaded := snapshot.LoadAll(ctx, v.store, names, v.trusted)
	for _, l := range loaded {
		if l.Err == nil {
			manifests = append(manifests, l.Manifest)
		}
		if !sampled[l.Name] {
			r.Skipped++
			failed.Add(l.Err)
			continue
		}
		slog.Info("verify " + string(l.Name))
		one := v.verify(ctx, l)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		r.Snapshots = append(r.Snapshots, one)
		failed.Add(one.err)
		if one.NeedsKey != "" {
			r.NeedKey++
		}
	}
	r.Breaks = snapshot.Chain(manifests)
	for _, cluster := range slices.Sorted(maps.Keys(v.newest)) {
		faults, err := v.verifyHistory(ctx, cluster, loaded, sample, r)
		for _, fault := range faults {
			failed.Add(fmt.Errorf("in %s: %w", r.Store, fault))
		}
		failed.Add(err)
	}
	return errors.Join(failed.Err(), v.accept(ctx, r.Breaks))
}

// verifyHistory checks the timelines of a cluster and their deltas, and adds the outcome to r.
func (v *verifier) verifyHistory(ctx context.Context, cluster string, loaded []snapshot.Loaded, sample *snapshot.Sample, r *StoreResult) (faults []error, err error) {
	h, err := delta.ReadHistory(ctx, v.store, cluster, delta.HistoryOptions{Trusted: v.trusted, Now: time.Now(), Period: delta.AllTime, Loaded: loaded})
	if err != nil {
		return nil, err
	}
	now := time.Now()
	o := delta.CheckOptions{Trusted: v.trusted, Roots: v.rootsOf(h), With: v.ids, Since: now.Add(-v.host.Config.Shipping.KeepOrDefault())}
	if sample != nil {
		o.Sample = func(d delta.Name) bool { return sample.Has(d.String(), now) }
	}
	c, err := h.Check(ctx, o)
	r.Deltas = r.Deltas + c.Read
	r.DeltasSkipped = r.DeltasSkipped + c.Skipped
	r.Breaks = append(append(r.Breaks, h.Overlaps()...), c.Gaps...)
	return c.Faults, err
}

// rootsOf returns the CAs under which a recovery would accept deltas. It returns none if signers are
// trusted instead, or a snapshot was not decrypted: that snapshot may have another CA.
func (v *verifier) rootsOf(h *delta.History) (roots []*x509.Certificate) {
	for _, t := range h.Timelines {
		for _, m := range t.Snapshots {
			if len(v.trusted) > 0 || v.roots[m.Name] == nil {
				return nil
			}
			for _, root := range v.roots[m.Name] {
				if !slices.ContainsFunc(roots, root.Equal) {
					roots = append(roots, root)
				}
			}
		}
	}
	return roots
}

// pick returns the set of snapshots whose archives are read.
func pick(names []snapshot.Name, sample *snapshot.Sample) map[snapshot.Name]bool {
	if sample != nil {
		names = sample.Pick(names, time.Now())
	}
	picked := map[snapshot.Name]bool{}
	for _, name := range names {
		picked[name] = true
	}
	return picked
}

func newestNames(names []snapshot.Name) map[string]snapshot.Name {
	newest := map[string]snapshot.Name{}
	for _, name := range names {
		if cluster := name.Cluster(); name.Time().After(newest[cluster].Time()) {
			newest[cluster] = name
		}
	}
	return newest
}

// accept marks the accepted gaps and forks, and returns ErrBreaks if any other is severe.
func (v *verifier) accept(ctx context.Context, breaks []snapshot.Break) error {
	if countUnaccepted(breaks) == 0 {
		return nil
	}
	kept, err := snapshot.Protections(ctx, v.store, "")
	snapshot.Accept(breaks, kept)
	n := countUnaccepted(breaks)
	what := "forks or backward steps"
	if slices.ContainsFunc(breaks, func(b snapshot.Break) bool { return b.Grave() && b.Kind == snapshot.LogGap }) {
		what = "gaps in the shipped log, forks or backward steps"
	}
	if n > 0 {
		err = errors.Join(err, fmt.Errorf("%w: %d %s not been accepted (%s)", ErrBreaks, n, words.Plural(n, "has", "have"), what))
	}
	return err
}

// countUnaccepted counts the severe gaps and forks that have not been accepted.
func countUnaccepted(breaks []snapshot.Break) int {
	n := 0
	for _, b := range breaks {
		if b.Grave() {
			n++
		}
	}
	return n
}
