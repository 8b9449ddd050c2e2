package retention

import (
	"context"
	"errors"
	"time"

	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Deltas counts a store's deltas by what the plan does with them. Done is nil if
// the plan was only shown.
type Deltas struct {
	Stay   int            `json:"stay"`
	Old    int            `json:"old"`
	Merged int            `json:"merged"`
	Done   *delta.Expired `json:"done,omitempty"`
	plans  []*delta.Plan
}

// planDeltas is delta.PlanRetention with counts. It returns nil if no delta is to be considered.
func planDeltas(ctx context.Context, store snapshot.Store, snapshots *snapshot.Plan, keep time.Duration) (*Deltas, error) {
	plans, err := delta.PlanRetention(ctx, store, snapshots, keep, time.Now())
	if len(plans) == 0 {
		return nil, err
	}
	d := &Deltas{plans: plans}
	for _, p := range plans {
		d.Stay = d.Stay + p.Stay
		d.Old = d.Old + len(p.Old)
		for _, small := range p.Merged {
			d.Merged += len(small)
		}
	}
	return d, nil
}

func (d *Deltas) remove(ctx context.Context, store snapshot.Store, trusted []string) (err error) {
	d.Done = &delta.Expired{}
	for _, p := range d.plans {
		done, failed := delta.Expire(ctx, store, p, trusted)
		d.Done.Removed += done.Removed
		d.Done.Locked += done.Locked
		d.Done.Spared += done.Spared
		d.Done.Deferred += done.Deferred
		err = errors.Join(err, failed)
	}
	return err
}
