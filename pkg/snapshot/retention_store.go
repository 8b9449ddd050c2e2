package snapshot

import (
	"context"
	"errors"
	"slices"
	"time"
)

// orphanAge is the age after which an archive without a manifest cannot be a
// running backup.
const orphanAge = 24 * time.Hour

// PlanExpiry loads the manifests of the snapshots whose name begins with prefix
// and decides like NewPlan which to remove, with the same errors. trusted is as
// in Candidates. It also keeps the last snapshot before a log went backwards, until
// that break is accepted. It changes nothing.
func PlanExpiry(ctx context.Context, s Store, prefix string, policy Policy, trusted []string, now time.Time) (*Plan, error) {
	if err := policy.check(); err != nil {
		return nil, err
	}
	entries, err := Entries(ctx, s, prefix)
	if err != nil {
		return nil, err
	}
	candidates, manifests, err := readCandidates(ctx, s, entries, trusted)
	if err != nil {
		return nil, err
	}
	written := storeTime(entries, now)
	if err := findLocks(ctx, s, policy, candidates, now, written); err != nil {
		return nil, err
	}
	plan, err := newPlan(policy, candidates, now, written)
	if plan == nil {
		return nil, err
	}
	plan.Prefix = prefix
	if failed := plan.retainBeforeBreaks(ctx, s, manifests); failed != nil {
		return nil, failed
	}
	for _, e := range entries {
		if e.orphaned(written) {
			plan.Orphans = append(plan.Orphans, e.Name)
		}
	}
	return plan, err
}

// retainBeforeBreaks keeps the last snapshot before each grave break in the initial timeline. Every
// other timeline keeps its newest snapshot anyway.
func (p *Plan) retainBeforeBreaks(ctx context.Context, s Store, manifests []*Manifest) error {
	breaks := Chain(slices.DeleteFunc(manifests, func(m *Manifest) bool { return m.Timeline != nil }))
	if !slices.ContainsFunc(breaks, Break.Grave) {
		return nil
	}
	kept, err := Protections(ctx, s, p.Prefix)
	if errors.Is(err, ErrStore) {
		return err
	}
	Accept(breaks, kept)
	for _, b := range breaks {
		if b.Grave() {
			p.retain(b.Names[:1], "last before a gap or fork in the history")
		}
	}
	return nil
}

// storeTime returns when the store was last written to, or now if that is
// earlier. If our own clock were ahead, a running backup would look like an
// orphan.
func storeTime(entries []Entry, now time.Time) time.Time {
	latest := time.Time{}
	for _, e := range entries {
		latest = later(latest, e.Modified)
	}
	return earlier(latest, now)
}

// orphaned reports whether e is left from a killed backup or a killed expiry.
func (e Entry) orphaned(now time.Time) bool {
	return !e.Manifest && !e.Protected && now.Sub(e.Modified) > orphanAge
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

// findLocks asks the store only for the locks of snapshots that the plan would
// otherwise remove.
func findLocks(ctx context.Context, s Store, policy Policy, candidates []Candidate, now, written time.Time) error {
	policy.AllowShrink = true
	plan, err := newPlan(policy, candidates, now, written)
	if err != nil {
		return err
	}
	until := make([]time.Time, len(plan.Remove))
	errs := make([]error, len(plan.Remove))
	inParallel(len(plan.Remove), func(i int) {
		until[i], errs[i] = lockedUntil(ctx, s, plan.Remove[i].Name)
	})
	locks := map[Name]time.Time{}
	for i, c := range plan.Remove {
		locks[c.Name] = until[i]
	}
	for i, c := range candidates {
		candidates[i].LockedUntil = locks[c.Name]
	}
	return errors.Join(errs...)
}

// lockedUntil returns the later lock of manifest and archive: the snapshot needs
// both.
func lockedUntil(ctx context.Context, s Store, name Name) (time.Time, error) {
	locks, ok := s.(Locker)
	if !ok {
		return time.Time{}, nil
	}
	latest := time.Time{}
	for _, object := range []string{name.Manifest(), name.Archive()} {
		until, err := locks.LockedUntil(ctx, object)
		if errors.Is(err, ErrNotExist) {
			continue
		}
		if err != nil {
			return time.Time{}, storeError(s, err)
		}
		latest = later(latest, until)
	}
	return latest, nil
}
