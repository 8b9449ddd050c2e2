package delta

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// CheckOptions configure History.Check. All fields are optional.
type CheckOptions struct {
	// Trusted lists the accepted signers, and Roots the CAs of their managers. If With is set, each delta is also decrypted.
	Trusted []string
	Roots   []*x509.Certificate
	With    *snapshot.Identities
	// Sample chooses the deltas to read. Those after a timeline's newest snapshot are always read.
	Sample func(Name) bool
	// Since is the oldest point that must be recoverable. Before it, expiry may have left holes.
	Since time.Time
}

// Checked is the result of History.Check.
type Checked struct {
	// Read and Skipped count the deltas in and outside the sample.
	Read, Skipped int
	// Gaps are periods in which nothing was shipped, and after which a new chain began.
	Gaps []snapshot.Break
	// Faults contains ErrMissing for every other hole, and the errors of bad deltas.
	Faults []error
}

// Check checks the deltas of all timelines that follow a snapshot. The history must have every
// manifest. Errors come from the store.
func (h *History) Check(ctx context.Context, o CheckOptions) (*Checked, error) {
	c := &Checked{}
	live := h.Unended()
	for _, t := range h.Timelines {
		all, err := listRange(ctx, h.store, LogOf(t.Newest()), 0, PointInTime{})
		if err != nil {
			return c, err
		}
		end := uint64(0)
		for _, d := range all {
			if d.First > end+1 {
				c.addHole(t, end, d, o.Since, slices.Contains(live, t))
			}
			end = max(end, d.Last)
		}
		if err := c.read(ctx, h.store, t, all, o); err != nil {
			return c, err
		}
	}
	return c, nil
}

// chainStartTimeout is how long after its first delta the snapshot of a new chain may be taken.
const chainStartTimeout = time.Hour

// beginsChain reports whether a writer may have begun with d on purpose, given the first snapshot
// that d can continue. The header does not show that, because every delta links to the entry
// before it. But a shipper takes a snapshot without a write barrier then, and Copy begins at a snapshot.
func beginsChain(d Stored, base *snapshot.Manifest) bool {
	return base.Contents.Commit <= d.Last || (base.Unmarked && base.Created.Sub(d.Until) < chainStartTimeout)
}

// addHole reports that no delta has the entries between the index end and the delta next. end is
// 0 if next is the first one.
func (c *Checked) addHole(t *Timeline, end uint64, next Stored, since time.Time, live bool) {
	var before, after *snapshot.Manifest
	for _, m := range t.Snapshots {
		if m.Contents.Index+1 < next.First {
			before = m
		} else if after == nil {
			after = m
		}
	}
	if before == nil {
		return
	}
	first := end + 1
	expired := next.From.Before(since)
	if end == 0 {
		first, expired = before.Contents.Index+1, before.Created.Before(since)
	}
	hole := fmt.Sprintf("no delta of timeline %s has the entries %d to %d", t.ID, first, next.First-1)
	switch {
	case after == nil && next.mayFollow(before) && (live || !expired):
		c.Faults = append(c.Faults, fmt.Errorf("the shipped log ends at index %d: %w before %s", max(end, before.Contents.Index), ErrMissing, next.Name))
	case after == nil, expired:
	case !beginsChain(next, after):
		c.Faults = append(c.Faults, fmt.Errorf("%s: %w before %s", hole, ErrMissing, next.Name))
	case end > 0:
		c.Gaps = append(c.Gaps, snapshot.Break{Kind: snapshot.LogGap, Names: []snapshot.Name{before.Name, after.Name},
			Words: hole + ", and a new chain begins after them: nothing was shipped then, or deltas were removed"})
	}
}

func (c *Checked) read(ctx context.Context, s snapshot.Store, t *Timeline, all []Stored, o CheckOptions) error {
	oldest := t.Last
	merged := newMerges(all, PointInTime{})
	for _, m := range t.Snapshots {
		oldest = min(oldest, m.Contents.Commit)
	}
	all = slices.DeleteFunc(all, func(d Stored) bool { return d.Last < oldest || merged.covering(d.Name) != nil })
	sample := slices.DeleteFunc(slices.Clone(all), func(d Stored) bool {
		return o.Sample != nil && d.Last <= t.Newest().Contents.Commit && !o.Sample(d.Name)
	})
	c.Skipped += len(all) - len(sample)
	for some := range slices.Chunk(sample, maxRequests) {
		for _, err := range inParallel(some, func(d Stored) error { return o.check(ctx, s, d.Name) }) {
			switch {
			case errors.Is(err, snapshot.ErrStore):
				return err
			case errors.Is(err, snapshot.ErrNotExist): // it has expired since the listing
				continue
			case err != nil:
				c.Faults = append(c.Faults, err)
			}
			c.Read++
		}
	}
	return nil
}

func (o CheckOptions) check(ctx context.Context, s snapshot.Store, name Name) error {
	d, err := Load(ctx, s, name, o.Trusted)
	if err != nil {
		return err
	}
	if len(o.Roots) > 0 {
		err = d.endorsedUnder(name.Cluster, o.Roots)
	}
	if err == nil && o.With != nil {
		_, err = d.Open(o.With)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// endorsedUnder returns ErrNotEndorsed unless a manager with a certificate from the roots has
// authenticated the signer.
func (d *Delta) endorsedUnder(cluster string, roots []*x509.Certificate) error {
	if d.Endorsement == nil {
		return ErrNotEndorsed
	}
	return d.Endorsement.check(d.Signer, cluster, roots)
}

// Overlaps returns a break for each pair of timelines that were live at the same time. The break's
// Until advances while both are written, so it stays accepted only after one timeline has stopped.
func (h *History) Overlaps() (breaks []snapshot.Break) {
	all := slices.SortedStableFunc(slices.Values(h.Timelines), func(a, b *Timeline) int { return a.begin().Compare(b.begin()) })
	for i, b := range all {
		for _, a := range all[:i] {
			endA := a.Until
			endB := b.Until
			// After a recovery, backups of an old manager without a quorum do not make its timeline
			// live.
			if b.Parent == a.ID && b.Recovery != b.ID {
				endA, endB = later(endA, a.Newest().Name.Time()), later(endB, b.Newest().Name.Time())
			}
			if !endA.After(b.begin()) {
				continue
			}
			until := later(b.begin(), slices.MinFunc([]time.Time{endA, endB}, time.Time.Compare)).UTC()
			breaks = append(breaks, snapshot.Break{
				Kind: snapshot.Fork, Names: slices.SortedFunc(slices.Values([]snapshot.Name{a.Newest().Name, b.Newest().Name}), byNameTime), Until: until,
				Words: fmt.Sprintf("timelines %s and %s were both live from %s to %s, so two swarms have written to this store",
					a.ID, b.ID, units.Timestamp(b.begin()), units.Timestamp(until)),
			})
		}
	}
	return breaks
}

func byNameTime(a, b snapshot.Name) int { return a.Time().Compare(b.Time()) }
