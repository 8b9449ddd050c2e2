package delta

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Expired counts the deltas that Expire removed, and those that it left.
type Expired struct {
	Removed int `json:"removed"`
	// Locked deltas were found to be locked.
	Locked int `json:"locked"`
	// Spared deltas were merged by another signer.
	Spared int `json:"spared"`
	// Deferred deltas were not tried, because an earlier upload is still locked.
	Deferred int `json:"deferred,omitempty"`
}

// lockSamples is how many deltas Expire tries beyond the first locked ones.
const lockSamples = 16

var (
	errOtherSigner = errors.New("another signer has merged it")
	errBadMerge    = errors.New("its merged delta is bad")
)

// Expire carries out a plan. It reads each merged delta before it removes the small deltas. Without
// trusted verifiers both must have the same signer, so that a forged delta cannot displace a genuine
// one. It may be killed at any time.
//
// The number of requests does not grow with the number of locked deltas. Locks usually expire in
// upload order, so Expire proceeds in that order and stops at the locked deltas. A shortened lock
// period or a legal hold breaks the order, so it also starts from samples of the rest, which differ
// each run.
//
// It stops when the store fails. After a bad merged delta it continues, and returns the errors from
// Load.
func Expire(ctx context.Context, s snapshot.Store, plan *Plan, trusted []string) (Expired, error) {
	x := expiry{store: s, trusted: trusted, all: plan.inUploadOrder()}
	for _, start := range startingPoints(len(x.all)) {
		if err := x.removeFrom(ctx, start); err != nil {
			return x.done, err
		}
	}
	for _, d := range x.all {
		if !d.queued {
			x.done.Deferred++
		}
	}
	return x.done, errors.Join(x.bad...)
}

type expiry struct {
	store   snapshot.Store
	trusted []string
	all     []*removal
	done    Expired
	bad     []error
}

type removal struct {
	name     Name
	uploaded time.Time
	into     *merge // nil for an old delta
	queued   bool
	locked   bool
}

// merge is a merged delta. Once it has been read, it either has a signer or is bad.
type merge struct {
	name   Name
	signer string
	read   bool
	bad    bool
}

func (p *Plan) inUploadOrder() (all []*removal) {
	uploaded := make(map[Name]time.Time, len(p.listed))
	for _, d := range p.listed {
		uploaded[d.Name] = d.Modified
	}
	add := func(names []Name, into *merge) {
		for _, name := range names {
			all = append(all, &removal{name: name, uploaded: uploaded[name], into: into})
		}
	}
	add(p.Old, nil)
	for name, small := range p.Merged {
		add(small, &merge{name: name})
	}
	slices.SortStableFunc(all, func(a, b *removal) int {
		return cmp.Or(a.uploaded.Compare(b.uploaded), cmp.Compare(a.name.Last, b.name.Last), cmp.Compare(a.name.Timeline, b.name.Timeline))
	})
	return all
}

// startingPoints returns the first of n positions, and evenly spaced ones at a random offset.
func startingPoints(n int) []int {
	if n == 0 {
		return nil
	}
	offset := rand.New(rand.NewPCG(uint64(time.Now().UnixNano()), 0)).IntN(n) // repeatable in virtual time
	points := []int{0}
	for i := range lockSamples {
		points = append(points, (i*n+offset)/lockSamples)
	}
	return points
}

// removeFrom tries the delta at a position, and then the neighbors of each one that is not locked.
func (x *expiry) removeFrom(ctx context.Context, start int) error {
	for queue := x.enqueue(nil, start, 0); len(queue) > 0; {
		batch := queue[:min(len(queue), maxRequests)]
		queue = queue[len(batch):]
		for _, i := range batch { // one at a time, because merged deltas are large
			if err := x.readMerge(ctx, x.all[i]); err != nil {
				return err
			}
		}
		var failed error
		for n, err := range inParallel(batch, func(i int) error { return x.remove(ctx, x.all[i]) }) {
			switch {
			case errors.Is(err, snapshot.ErrLocked):
				x.done.Locked++
				continue
			case err == nil:
				x.done.Removed++
			case errors.Is(err, errOtherSigner):
				x.done.Spared++
			case !errors.Is(err, errBadMerge):
				failed = err
			}
			queue = x.enqueue(queue, batch[n], maxRequests)
		}
		if err := cmp.Or(ctx.Err(), failed); err != nil {
			return err
		}
	}
	return nil
}

// enqueue appends the positions within a distance of center that were never queued.
func (x *expiry) enqueue(queue []int, center, distance int) []int {
	for i := max(0, center-distance); i <= min(center+distance, len(x.all)-1); i++ {
		if !x.all[i].queued {
			x.all[i].queued = true
			queue = append(queue, i)
		}
	}
	return queue
}

// readMerge reads the merged delta that repeats d, unless d is locked. It returns the errors of
// the store.
func (x *expiry) readMerge(ctx context.Context, d *removal) error {
	if d.into == nil || d.into.read {
		return nil
	}
	if d.locked = x.isLocked(ctx, d.name); d.locked {
		return nil
	}
	merged, err := Load(ctx, x.store, d.into.name, x.trusted)
	d.into.read = true
	switch {
	case err == nil:
		d.into.signer = merged.Signer
	case errors.Is(err, snapshot.ErrStore):
		return err
	default:
		d.into.bad, x.bad = true, append(x.bad, fmt.Errorf("the small deltas of a merged delta are kept: %w", err))
	}
	return nil
}

func (x *expiry) remove(ctx context.Context, d *removal) error {
	if d.locked {
		return snapshot.ErrLocked
	}
	err := x.checkReplaced(ctx, d)
	if err == nil {
		if err = x.store.Delete(ctx, d.name.String()); err != nil {
			return storeError(x.store, err)
		}
	} else if !errors.Is(err, snapshot.ErrStore) && x.isLocked(ctx, d.name) {
		return snapshot.ErrLocked // otherwise its locked neighbors would all be tried
	}
	return err
}

func (x *expiry) checkReplaced(ctx context.Context, d *removal) error {
	switch {
	case d.into != nil && d.into.bad:
		return errBadMerge
	case d.into == nil || len(x.trusted) > 0:
		return nil
	}
	_, err := Load(ctx, x.store, d.name, []string{d.into.signer})
	switch {
	case errors.Is(err, snapshot.ErrUntrusted):
		return errOtherSigner
	case errors.Is(err, snapshot.ErrStore):
		return err
	}
	return nil
}

// isLocked only saves requests. It is false in case of doubt, and then Delete decides.
func (x *expiry) isLocked(ctx context.Context, name Name) bool {
	locker, ok := x.store.(snapshot.Locker)
	if !ok {
		return false
	}
	until, err := locker.LockedUntil(ctx, name.String())
	return err == nil && time.Now().Before(until)
}
