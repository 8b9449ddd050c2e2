package retention

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// defaultKeep applies if shipping.keep is not configured.
const defaultKeep = 30 * 24 * time.Hour

// Deltas counts a store's deltas by what the plan does with them. Done is nil if
// the plan was only shown.
type Deltas struct {
	Stay   int            `json:"stay"`
	Old    int            `json:"old"`
	Merged int            `json:"merged"`
	Done   *delta.Expired `json:"done,omitempty"`
	plans  []*delta.Plan
}

// planDeltas plans the expiry of the deltas older than keep, and changes the plan for the
// snapshots so that it retains those that the remaining deltas need. It returns nil if there
// are no deltas. A plan for a part of a cluster removes no delta.
func planDeltas(ctx context.Context, store snapshot.Store, snapshots *snapshot.Plan, keep time.Duration) (*Deltas, error) {
	d := &Deltas{}
	for cluster, verified := range verifiedByCluster(snapshots) {
		p, err := delta.PlanExpiry(ctx, store, cluster, verified, keep, time.Now())
		if err != nil {
			return nil, err
		}
		snapshots.Retain(p.Bases, "base of the shipped log")
		if p.Stay+len(p.Old) == 0 || !strings.HasPrefix(cluster+"/", snapshots.Prefix) {
			continue
		}
		d.plans, d.Stay, d.Old = append(d.plans, p), d.Stay+p.Stay, d.Old+len(p.Old)
		for _, small := range p.Merged {
			d.Merged += len(small)
		}
	}
	if len(d.plans) == 0 {
		return nil, nil
	}
	return d, nil
}

func verifiedByCluster(p *snapshot.Plan) map[string][]snapshot.Name {
	verified := map[string][]snapshot.Name{}
	add := func(c snapshot.Candidate) {
		if c.Verified {
			verified[c.Name.Cluster()] = append(verified[c.Name.Cluster()], c.Name)
		}
	}
	for _, k := range p.Keep {
		add(k.Candidate)
	}
	for _, c := range p.Remove {
		add(c)
	}
	return verified
}

func (d *Deltas) remove(ctx context.Context, store snapshot.Store, trusted []string) (err error) {
	d.Done = &delta.Expired{}
	for _, p := range d.plans {
		done, failed := delta.Expire(ctx, store, p, trusted)
		d.Done.Removed += done.Removed
		d.Done.Locked += done.Locked
		d.Done.Spared += done.Spared
		err = errors.Join(err, failed)
	}
	return err
}
