package snapshot

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/words"
)

var (
	// ErrFuture means that a snapshot is skipped because its time is more than 5 minutes ahead: a
	// clock was wrong when it was taken.
	ErrFuture = errors.New("its timestamp is in the future")
	// ErrMarkedBad means that a snapshot is skipped because a verification failed.
	ErrMarkedBad = errors.New("it is marked bad")
)

// Newest is the newest eligible snapshot of one manager.
type Newest struct {
	Entry    Entry
	Manifest *Manifest // nil if no snapshot is eligible
	Passed   []Skipped // newer snapshots that were skipped, one per reason
	Err      error     // from the store or Trusted, or ErrNewerFormat
}

// Skipped is an ineligible snapshot. More is the number of older snapshots that were skipped for the
// same reason.
type Skipped struct {
	Name Name
	Err  error
	More int
}

// Error returns the reason and the number of older snapshots.
func (p Skipped) Error() string {
	if p.More == 0 {
		return p.Err.Error()
	}
	return fmt.Sprintf("%v (and %s)", p.Err, words.Count(p.More, "older one", "older ones"))
}

// Unwrap returns the reason.
func (p Skipped) Unwrap() error { return p.Err }

// NewestOptions determine which snapshots are eligible.
type NewestOptions struct {
	Trusted []string             // as in Load
	Now     time.Time            // zero to accept snapshots from the future
	Bad     bool                 // accept snapshots marked bad
	Fits    func(*Manifest) bool // nil for all
}

const maxBatch = 64

// NewestOfEach finds the newest eligible snapshot of each manager, among names that begin with prefix.
// It skips any number of ineligible snapshots, so that forged snapshots cannot hide good ones. It
// returns an error only if the listing fails.
func NewestOfEach(ctx context.Context, s Store, prefix string, o NewestOptions) ([]Newest, error) {
	entries, err := Entries(ctx, s, prefix)
	if err != nil {
		return nil, err
	}
	managers := byManager(entries)
	newest := make([]Newest, len(managers))
	inParallel(len(managers), func(i int) { newest[i] = findNewest(ctx, s, managers[i], o) })
	return newest, nil
}

// findNewest expects the entries of one manager, oldest first.
func findNewest(ctx context.Context, s Store, all []Entry, o NewestOptions) Newest {
	n := Newest{}
	for size := 1; len(all) > 0; size = min(4*size, maxBatch) {
		rest := max(0, len(all)-size)
		part := all[rest:]
		all = all[:rest]
		seen := make([]loadResult, len(part))
		inParallel(len(part), func(i int) { seen[i] = o.load(ctx, s, part[i]) })
		for i, l := range slices.Backward(seen) {
			switch {
			case l.err != nil:
				n.Err = l.err
				return n
			case l.why != nil:
				n.pass(part[i].Name, l.why)
			case l.m != nil && (o.Fits == nil || o.Fits(l.m)):
				n.Entry = part[i]
				n.Manifest = l.m
				return n
			}
		}
	}
	return n
}

// loadResult holds a manifest, or the reason why its snapshot is ineligible. It is empty if there is
// no manifest.
type loadResult struct {
	m        *Manifest
	why, err error
}

func (o NewestOptions) load(ctx context.Context, s Store, e Entry) loadResult {
	switch {
	case !e.Manifest:
		return loadResult{}
	case !o.Now.IsZero() && e.Name.Time().After(o.Now.Add(maxClockSkew)):
		return loadResult{why: ErrFuture}
	case e.Bad && !o.Bad:
		return loadResult{why: ErrMarkedBad}
	}
	m, _, err := Load(ctx, s, e.Name, o.Trusted)
	switch {
	case errors.Is(err, ErrNotExist): // removed meanwhile
		return loadResult{}
	case isAny(err, ErrUntrusted, ErrMalformed, ErrMismatch):
		return loadResult{why: err}
	case err != nil:
		return loadResult{err: err}
	case !e.Archive:
		return loadResult{why: fmt.Errorf("%s: the archive is missing: %w", e.Name.Archive(), ErrNotExist)}
	case e.Size != m.SealedSize:
		return loadResult{why: fmt.Errorf("%s: %w", e.Name.Archive(), ErrDigest)}
	}
	return loadResult{m: m}
}

// pass records a skipped snapshot, and groups snapshots that have the same reason.
func (n *Newest) pass(name Name, why error) {
	for i, p := range n.Passed {
		if sameReason(p.Err, why) {
			n.Passed[i].More++
			return
		}
	}
	n.Passed = append(n.Passed, Skipped{Name: name, Err: why})
}

func sameReason(a, b error) bool {
	for _, r := range []error{ErrFuture, ErrMarkedBad, ErrUntrusted, ErrMalformed, ErrMismatch, ErrNotExist, ErrDigest} {
		if errors.Is(a, r) {
			return errors.Is(b, r)
		}
	}
	return false
}
