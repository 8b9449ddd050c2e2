package verify

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/errlist"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// ErrBreaks reports a fork, or a log that went backwards, that nobody has accepted.
var ErrBreaks = errors.New("the snapshots do not follow from each other")

// StoreResult is the outcome for a whole store. Skipped counts the snapshots outside the
// sample, NeedKey those without their unlock key. Breaks is nil if the store could not
// be listed.
type StoreResult struct {
	Store     string           `json:"store,omitempty"`
	Snapshots []Result         `json:"snapshots"`
	Skipped   int              `json:"skipped"`
	NeedKey   int              `json:"need_key"`
	Breaks    []snapshot.Break `json:"breaks"`
	Error     string           `json:"error,omitempty"`
}

// Stores checks the snapshots of each store, even if another store fails, and whether they
// follow from each other. It reads every manifest, and the archives of the sample, or all if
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
	if v.store, err = host.OpenStore(c); err != nil {
		return err
	}
	r.Store = v.store.URL()
	names, err := snapshot.List(ctx, v.store, "")
	if err != nil {
		return err
	}
	v.newest = newestNames(names)
	sampled := pick(names, sample)
	var failed errlist.List
	var manifests []*snapshot.Manifest
	for _, l := range snapshot.LoadAll(ctx, v.store, names, v.trusted) {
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
	for _, m := range manifests {
		if v.newest[m.Name.Cluster()] == m.Name {
			_, err := delta.Check(ctx, v.store, m, v.trusted)
			failed.Add(err)
		}
	}
	r.Breaks, err = v.breaks(ctx, manifests)
	return errors.Join(failed.Err(), err)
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

// breaks compares the snapshots with each other, and marks the breaks that were
// accepted.
func (v *verifier) breaks(ctx context.Context, manifests []*snapshot.Manifest) ([]snapshot.Break, error) {
	breaks := snapshot.Chain(manifests)
	if countUnaccepted(breaks) == 0 {
		return breaks, nil
	}
	kept, err := snapshot.Protections(ctx, v.store, "")
	snapshot.Accept(breaks, kept)
	if n := countUnaccepted(breaks); n > 0 {
		err = errors.Join(err, fmt.Errorf("%w: %d of the breaks are forks or go backwards, and are not accepted", ErrBreaks, n))
	}
	return breaks, err
}

// countUnaccepted counts the forks and backward steps that nobody has accepted.
func countUnaccepted(breaks []snapshot.Break) int {
	n := 0
	for _, b := range breaks {
		if b.Grave() {
			n++
		}
	}
	return n
}
