// Package retention removes the snapshots and deltas that the retention policy does not keep.
//
// It adds one rule to snapshot.PlanExpiry and delta.PlanRetention: a policy may remove more than half
// of a manager's snapshots if the same policy was last applied to that manager.
package retention

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/retentions"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/errlist"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Options specify what to expire.
type Options struct {
	// Keep is the policy. If it is zero, the longest policy that a manager has configured applies.
	Keep config.Retention
	// AllowShrink lets a new policy remove more than half of a manager's snapshots.
	AllowShrink bool
	// Prefix limits the expiry to the names that begin with it, and Cluster limits it to one cluster.
	// The default is this host's cluster, or else the only cluster in the store.
	Prefix, Cluster string
	// Delete carries out the plans. Without it, nothing changes.
	Delete bool
}

// Result is the plan for one store, and its outcome. Plan is nil if no plan could be made, and Done is
// nil if it was not carried out.
type Result struct {
	Store string `json:"store,omitempty"`
	*snapshot.Plan
	Done *snapshot.Expired `json:"done,omitempty"`
	// Deltas is nil if the log is not shipped.
	Deltas *Deltas `json:"deltas,omitempty"`
	// Extended are the snapshots whose locks were extended.
	Extended []snapshot.Name `json:"extended,omitempty"`
	Error    string          `json:"error,omitempty"`
}

// Expire applies the policy to each store of h, even if another store fails. It returns a
// result for each store that it tried, and their errors joined. A plan that is refused for
// removing too much yields a *snapshot.ShrinkError.
func Expire(ctx context.Context, h *host.Host, o Options) (results []*Result, err error) {
	x := expirer{Options: o, cfg: h.Config, cluster: o.Cluster}
	if o.Prefix == "" && o.Cluster == "" {
		x.cluster = h.ClusterID(ctx)
	}
	if _, err := snapshot.NewPlan(x.policy(), nil, time.Now()); err != nil {
		return nil, err
	}
	if o.Keep == (config.Retention{}) {
		if x.cfg.Retention, err = longestRetention(ctx, h); err != nil {
			return nil, err
		}
	}
	if x.trusted, err = h.TrustedSigners(ctx); err != nil {
		return nil, err
	}
	for _, c := range h.StoreConfigs() {
		r := &Result{}
		store, failed := h.OpenMounted(c)
		if failed == nil {
			r, failed = x.expire(ctx, store, time.Duration(c.LockFor))
		}
		r.Error, err = errlist.Text(failed), errors.Join(err, failed)
		results = append(results, r)
		if ctx.Err() != nil {
			break
		}
	}
	return results, err
}

func longestRetention(ctx context.Context, h *host.Host) (config.Retention, error) {
	client, err := h.Engine()
	if err != nil {
		return config.Retention{}, err
	}
	longest, err := retentions.Longest(ctx, client, h.Config)
	return longest.Snapshots, err
}

type expirer struct {
	Options
	cfg     config.Config
	trusted []string
	cluster string // Options.Cluster, or this host's cluster
}

func (x *expirer) policy() snapshot.Policy {
	policy := PolicyOf(cmp.Or(x.Keep, x.cfg.Retention))
	policy.AllowShrink = x.AllowShrink
	return policy
}

// PolicyOf converts the retention of a configuration.
func PolicyOf(keep config.Retention) snapshot.Policy {
	return snapshot.Policy{
		Last: keep.Last, Hourly: keep.Hourly, Daily: keep.Daily, Weekly: keep.Weekly, Monthly: keep.Monthly, Yearly: keep.Yearly,
		Within: time.Duration(keep.Within),
	}
}

// scope returns the prefix of the names to expire.
func (x *expirer) scope(ctx context.Context, store snapshot.Store) (string, error) {
	if x.Prefix != "" {
		return x.Prefix, nil
	}
	if x.cluster != "" {
		return x.cluster + "/", nil
	}
	names, err := snapshot.List(ctx, store, "")
	if err != nil || len(names) == 0 {
		return "", err
	}
	var clusters []string
	for _, name := range names {
		clusters = append(clusters, name.Cluster())
	}
	slices.Sort(clusters)
	if clusters = slices.Compact(clusters); len(clusters) > 1 {
		return "", fmt.Errorf("%s: %w: %s", store.URL(), snapshot.ErrSeveralClusters, strings.Join(clusters, ", "))
	}
	return clusters[0] + "/", nil
}

// expire renews the locks of the retained snapshots even if the plan is refused or a removal
// fails.
func (x *expirer) expire(ctx context.Context, store snapshot.Store, lockFor time.Duration) (*Result, error) {
	r := &Result{Store: store.URL()}
	known, err := readPolicies(x.cfg.StateDir, store.URL())
	if err != nil {
		return r, err
	}
	r.Plan, err = x.planSnapshots(ctx, store, known)
	if r.Plan == nil {
		return r, err
	}
	deltas, deltaErr := planDeltas(ctx, store, r.Plan, x.cfg.Shipping.KeepOrDefault())
	r.Deltas, err = deltas, errors.Join(err, deltaErr)
	if !x.Delete {
		return r, err
	}
	if err == nil {
		r.Done, err = snapshot.Expire(ctx, store, r.Plan)
	}
	if err == nil {
		err = known.save(r.Plan, x.policy(), x.Prefix)
	}
	lockErr := r.extendLocks(ctx, store, lockFor)
	if err == nil && r.Deltas != nil {
		err = r.Deltas.remove(ctx, store, x.trusted)
	}
	return r, errors.Join(err, lockErr)
}

// planSnapshots returns both a plan and an error if the plan is refused.
func (x *expirer) planSnapshots(ctx context.Context, store snapshot.Store, known *knownPolicies) (*snapshot.Plan, error) {
	scope, err := x.scope(ctx, store)
	if err != nil {
		return nil, err
	}
	policy := x.policy()
	plan, err := snapshot.PlanExpiry(ctx, store, scope, policy, x.trusted, time.Now())
	if plan == nil || err == nil {
		return plan, err
	}
	err = plan.Allow(func(s *snapshot.ShrinkError) bool {
		return known.matches(known.key(s.Cluster, s.Node), policy) || (x.Cluster == "" && known.matches(known.legacyKey(x.Prefix), policy))
	})
	if err != nil {
		return plan, fmt.Errorf("%s: %w", store.URL(), err)
	}
	return plan, nil
}

func (r *Result) extendLocks(ctx context.Context, store snapshot.Store, lockFor time.Duration) (err error) {
	if lockFor == 0 {
		return nil
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	r.Extended, err = snapshot.ExtendLocks(ctx, store, r.Plan, time.Now().Add(lockFor))
	return err
}
