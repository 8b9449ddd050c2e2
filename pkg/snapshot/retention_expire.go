package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
)

// ErrStalePlan is in the error's tree when Expire skipped a manager, because a snapshot that the plan
// keeps has since been removed or become bad.
var ErrStalePlan = errors.New("a snapshot that the plan keeps has since been removed or become bad")

// ErrBasesUnknown is returned by Expire if the store has deltas that may depend on the snapshots
// to remove, and Plan.Retain was not called. Use delta.PlanRetention.
var ErrBasesUnknown = errors.New("the plan does not consider the shipped log")

// Expired lists the snapshots that Expire removed, or kept despite the plan. Locked snapshots are
// locked by the store. Spared snapshots were protected, were removed by another process or had their
// archive replaced since the plan was made.
type Expired struct {
	Removed []Name `json:"removed"`
	Orphans []Name `json:"orphans"`
	Locked  []Name `json:"locked"`
	Spared  []Name `json:"spared"`
}

// Expire carries out the plan. It removes the manifest of each snapshot first:
// if it is killed, the archive that is left counts as an orphan for the next
// plan. It reads the listing again before it starts, and checks for a keep
// marker and a lock before each removal.
//
// It continues after a failure and returns all errors. If NewPlan refused the
// plan, Expire returns its *ShrinkError and removes nothing. The same holds for
// ErrBasesUnknown.
func Expire(ctx context.Context, s Store, plan *Plan) (*Expired, error) {
	e := &expiry{store: s, entries: map[Name]Entry{}}
	e.done = Expired{Removed: []Name{}, Orphans: []Name{}, Locked: []Name{}, Spared: []Name{}}
	if err := plan.refusal(); err != nil {
		return &e.done, err
	}
	if err := plan.checkBases(ctx, s); err != nil {
		return &e.done, err
	}
	entries, err := Entries(ctx, s, plan.Prefix)
	if err != nil {
		return &e.done, err
	}
	for _, entry := range entries {
		e.entries[entry.Name] = entry
	}
	e.now = storeTime(entries, time.Now())
	e.removeSnapshots(ctx, plan)
	e.removeOrphans(ctx, plan)
	return &e.done, errors.Join(e.errs...)
}

func (p *Plan) checkBases(ctx context.Context, s Store) error {
	checked := map[string]bool{}
	for _, c := range p.Remove {
		cluster := c.Name.Cluster()
		if p.basesKnown || checked[cluster] {
			continue
		}
		checked[cluster] = true
		for _, err := range s.List(ctx, DeltaPrefix+cluster+"/") {
			return cmp.Or(storeError(s, err), fmt.Errorf("cluster %s: %w", cluster, ErrBasesUnknown))
		}
	}
	return nil
}

type expiry struct {
	store   Store
	entries map[Name]Entry
	now     time.Time // by the store's clock
	done    Expired
	errs    []error
}

func (e *expiry) removeSnapshots(ctx context.Context, plan *Plan) {
	stale := e.staleManagers(plan)
	for _, c := range plan.Remove {
		if ctx.Err() != nil {
			e.fail(ctx.Err())
			return
		}
		if !stale[c.Name.manager()] {
			e.removeSnapshot(ctx, c)
		}
	}
}

// staleManagers returns the managers that lost a snapshot which the plan keeps.
func (e *expiry) staleManagers(plan *Plan) map[string]bool {
	stale := map[string]bool{}
	for _, k := range plan.Keep {
		now := e.entries[k.Name]
		manager := k.Name.manager()
		becameBad := now.Bad && k.Verified
		isIntact := now.Manifest && now.Size == k.Size && !becameBad
		if stale[manager] || isIntact {
			continue
		}
		stale[manager] = true
		e.fail(fmt.Errorf("%s: %w", k.Name, ErrStalePlan))
	}
	return stale
}

func (e *expiry) removeSnapshot(ctx context.Context, c Candidate) {
	now := e.entries[c.Name]
	free, err := e.missing(ctx, c.Name.keep())
	switch {
	case err != nil:
		e.fail(err)
	case !now.Manifest || now.Size != c.Size || !free:
		e.done.Spared = append(e.done.Spared, c.Name)
	default:
		e.remove(ctx, c.Name)
	}
}

// missing queries the store again, because removing many snapshots takes minutes.
func (e *expiry) missing(ctx context.Context, object string) (bool, error) {
	r, err := e.store.Get(ctx, object)
	if errors.Is(err, ErrNotExist) {
		return true, nil
	}
	if err != nil {
		return false, storeError(e.store, err)
	}
	return false, r.Close()
}

func (e *expiry) remove(ctx context.Context, name Name) {
	until, err := lockedUntil(ctx, e.store, name)
	if err != nil {
		e.fail(err)
		return
	}
	if until.After(time.Now()) {
		e.done.Locked = append(e.done.Locked, name)
		return
	}
	if e.delete(ctx, name, name.Manifest(), name.Archive(), name.bad()) {
		e.done.Removed = append(e.done.Removed, name)
	}
}

func (e *expiry) removeOrphans(ctx context.Context, plan *Plan) {
	for _, name := range plan.Orphans {
		if ctx.Err() != nil {
			e.fail(ctx.Err())
			return
		}
		now, ok := e.entries[name]
		if !ok || !now.orphaned(e.now) {
			continue
		}
		alone, err := e.missing(ctx, name.Manifest()) // an interrupted copy may have been completed
		if err != nil {
			e.fail(err)
			continue
		}
		if !alone {
			e.done.Spared = append(e.done.Spared, name)
			continue
		}
		if e.delete(ctx, name, name.Archive(), name.bad()) {
			e.done.Orphans = append(e.done.Orphans, name)
		}
	}
}

// delete removes the objects of name in this order. It stops at the first
// failure.
func (e *expiry) delete(ctx context.Context, name Name, objects ...string) bool {
	for _, object := range objects {
		err := e.store.Delete(ctx, object)
		if errors.Is(err, ErrLocked) {
			e.done.Locked = append(e.done.Locked, name)
			return false
		}
		if err != nil {
			e.fail(storeError(e.store, err))
			return false
		}
	}
	return true
}

func (e *expiry) fail(err error) { e.errs = append(e.errs, err) }
