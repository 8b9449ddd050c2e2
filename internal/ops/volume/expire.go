package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/ops/retention"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// ErrShrink means that the retention was not applied, because it would remove more than half.
var ErrShrink = errors.New("the retention would remove more than half of the backups")

// maxForget keeps a request within the size that an agent accepts.
const maxForget = 200

// expire applies the retention to each service and node that has a new, complete backup. Only the
// node can open its repository, so the backups of a lost host stay.
func (r *backupRun) expire(ctx context.Context, outcomes []*Outcome) (failed error) {
	keep := cmp.Or(r.host.Config.Volumes.Retention, r.host.Config.Retention)
	outcomes = slices.DeleteFunc(slices.Clone(outcomes), func(o *Outcome) bool { return o.err != nil })
	if keep == (config.Retention{}) || len(outcomes) == 0 {
		return nil
	}
	index, err := ReadIndex(ctx, r.host, r.self.ClusterID)
	if err != nil {
		return err
	}
	var all []*volumes.Backup
	for i, one := range outcomes {
		if i == 0 || one.Service != outcomes[i-1].Service {
			if all, err = index.All(ctx, one.Service); err != nil {
				return err
			}
		}
		own := slices.DeleteFunc(slices.Clone(all), func(b *volumes.Backup) bool { return b.Repository != one.Backup.Repository })
		expired, err := r.chooseExpired(ctx, own, retention.PolicyOf(keep))
		if err == nil && len(expired) > 0 {
			err = r.remove(ctx, one, own, expired)
		}
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("expire the backups of %s: %w", describe(one.Service, one.Hostname), err))
		}
	}
	return failed
}

// chooseExpired uses the planner of snapshots, in which each store takes the place of a manager.
func (r *backupRun) chooseExpired(ctx context.Context, own []*volumes.Backup, policy snapshot.Policy) (expired []*volumes.Backup, err error) {
	byName := map[snapshot.Name]*volumes.Backup{}
	var candidates []snapshot.Candidate
	for _, b := range own {
		store := slices.IndexFunc(r.stores, func(s snapshot.Store) bool { return s.URL() == b.Store.URL() })
		c := snapshot.Candidate{Name: snapshot.NewName("store", fmt.Sprint(store), b.Started), Verified: true}
		if len(r.host.Config.TrustedSigners) == 0 { // so that a forged record displaces no real one
			c.Signer = b.Signer
		}
		byName[c.Name], candidates = b, append(candidates, c)
	}
	policy.AllowShrink = r.AllowShrink
	plan, err := snapshot.NewPlan(policy, candidates, time.Now())
	if shrink, ok := errors.AsType[*snapshot.ShrinkError](err); ok {
		// Locked backups pile up without a change of the policy, and must not count as removed.
		if plan, err = planWithoutLocked(ctx, policy, candidates, byName); errors.As(err, &shrink) {
			return nil, fmt.Errorf("%w: %d of %d", ErrShrink, shrink.Remove, shrink.Keep+shrink.Remove)
		}
	}
	if err != nil {
		return nil, err
	}
	for _, c := range plan.Remove {
		if locked, err := volumes.IsLocked(ctx, byName[c.Name]); err != nil {
			return nil, err
		} else if !locked {
			expired = append(expired, byName[c.Name])
		}
	}
	return expired, nil
}

func planWithoutLocked(ctx context.Context, policy snapshot.Policy, candidates []snapshot.Candidate, byName map[snapshot.Name]*volumes.Backup) (_ *snapshot.Plan, err error) {
	for i, c := range candidates {
		if candidates[i].Protected, err = volumes.IsLocked(ctx, byName[c.Name]); err != nil {
			return nil, err
		}
	}
	return snapshot.NewPlan(policy, candidates, time.Now())
}

// remove deletes the records last, so that the next run completes an interrupted removal.
func (r *backupRun) remove(ctx context.Context, one *Outcome, own, expired []*volumes.Backup) error {
	var ids, kept []string
	for _, b := range own {
		if slices.Contains(expired, b) {
			ids = append(ids, b.SnapshotIDs()...)
		} else {
			kept = append(kept, b.SnapshotIDs()...)
		}
	}
	n, _ := r.node(one.home.NodeID)
	for chunk := range slices.Chunk(slices.DeleteFunc(ids, func(id string) bool { return slices.Contains(kept, id) }), maxForget) {
		request := node.Request{Op: node.Forget, Cluster: r.self.ClusterID, Hostname: n.Name(), Snapshots: chunk}
		if _, err := r.call(ctx, n, request, stepsOf(r.Progress, one.Service, one.Hostname)); err != nil {
			return err
		}
	}
	names := map[string]bool{}
	for _, b := range expired {
		if err := volumes.Delete(ctx, b); err != nil {
			return err
		}
		names[b.Name()] = true
		one.Expired = len(names)
	}
	return nil
}
