package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

type snapshotExpireOptions struct {
	snapshotOptions
	latestOptions
	keep        config.Retention
	within      string
	remove      bool
	allowShrink bool
}

func (o *snapshotExpireOptions) AddFlags(c *cobra.Command) {
	o.snapshotOptions.AddFlags(c)
	o.latestOptions.AddFlags(c)
	f := c.Flags()
	f.IntVar(&o.keep.Last, "keep-last", 0, "keep the last `N` of each manager")
	f.IntVar(&o.keep.Hourly, "keep-hourly", 0, "keep the newest of each of the last `N` hours that have one")
	f.IntVar(&o.keep.Daily, "keep-daily", 0, "the same for `N` days")
	f.IntVar(&o.keep.Weekly, "keep-weekly", 0, "the same for `N` ISO weeks")
	f.IntVar(&o.keep.Monthly, "keep-monthly", 0, "the same for `N` months")
	f.IntVar(&o.keep.Yearly, "keep-yearly", 0, "the same for `N` years")
	f.StringVar(&o.within, "keep-within", "", "keep all of the `SPAN` before the newest verified one, as 36h or 30d")
	f.BoolVar(&o.remove, "delete", false, "remove what the plan names; without this it is only shown")
	f.BoolVar(&o.allowShrink, "allow-shrink", false, "let the policy remove more than half of a manager's snapshots")
}

// policy returns the policy of the command line, or else that of the configuration.
func (o *snapshotExpireOptions) policy(cfg config.Config) (snapshot.Policy, error) {
	keep := o.keep
	if min(keep.Last, keep.Hourly, keep.Daily, keep.Weekly, keep.Monthly, keep.Yearly) < 0 {
		return snapshot.Policy{}, usagef("a --keep flag has a negative number")
	}
	if o.within != "" {
		span, err := config.ParseDuration(o.within)
		if err != nil {
			return snapshot.Policy{}, host.UsageError{Err: err}
		}
		keep.Within = config.Duration(span)
	}
	if keep == (config.Retention{}) {
		keep = cfg.Retention
	}
	return snapshot.Policy{
		Last: keep.Last, Hourly: keep.Hourly, Daily: keep.Daily, Weekly: keep.Weekly, Monthly: keep.Monthly, Yearly: keep.Yearly,
		Within: time.Duration(keep.Within), AllowShrink: o.allowShrink,
	}, nil
}

func newSnapshotExpireCommand(s *terminal.Streams) *cobra.Command {
	o := snapshotExpireOptions{}
	c := &cobra.Command{
		Use:   "expire [PREFIX]",
		Short: "Remove the snapshots that the retention does not keep",
		Long: `Show which snapshots of this swarm are to go, and with --delete remove them, in
every store. Those of other swarms stay: name one with --cluster, or give the
PREFIX that all names begin with. The policy is that of the --keep flags, else
retention in the configuration; it looks at each manager by itself, in UTC. What
one rule keeps stays, and so do the newest verified snapshot of each manager,
protected and locked ones, and those dated in the future. A policy that would
remove more than half of a manager's snapshots is refused without --allow-shrink,
unless it is the one that was carried out last for that manager. If it keeps hours
or days, a removed snapshot does not count when another from the same day stays.

Where the log is shipped, each moment of shipping.keep stays: its deltas, and the
snapshots that they begin with. Older deltas go, and small ones that are merged.

Where new snapshots are locked (lock_for in the configuration), --delete also
extends the locks of those that stay; not of those that stay for their lock alone.

A failing store does not hold up the others. With several stores, JSON shows the
first at the top level and the rest under "others".
` + exitHelp,
		Example: `  swarmdr snapshot expire --keep-last 3 --keep-daily 7 --keep-weekly 5
  swarmdr snapshot expire --keep-within 30d --delete`,
		Args: cobra.MaximumNArgs(1),
		PreRunE: func(*cobra.Command, []string) error {
			_, err := o.policy(config.Config{})
			return errors.Join(err, o.outputOptions.Validate())
		},
		RunE: func(c *cobra.Command, args []string) error {
			return runSnapshotExpire(c.Context(), s, &o, strings.Join(args, ""))
		},
	}
	o.AddFlags(c)
	return c
}

func runSnapshotExpire(ctx context.Context, s *terminal.Streams, o *snapshotExpireOptions, prefix string) error {
	cfg, err := o.Load()
	if err != nil {
		return err
	}
	x := expirer{cfg: cfg, prefix: prefix, cluster: o.Cluster, remove: o.remove, here: o.Cluster == ""}
	if prefix == "" && x.here {
		x.cluster = o.ClusterHere(ctx, cfg)
	}
	if x.policy, err = o.policy(cfg); err != nil {
		return err
	}
	if _, err := snapshot.NewPlan(x.policy, nil, time.Now()); err != nil {
		return err
	}
	if x.trusted, err = host.TrustedSigners(cfg); err != nil {
		return err
	}
	var all []*expiry
	for _, store := range o.Chosen(cfg) {
		e, failed := x.store(ctx, store)
		e.Error, err = text(failed), errors.Join(err, failed)
		all = append(all, e)
		if ctx.Err() != nil {
			break
		}
	}
	return errors.Join(printExpiries(s, all, o.json()), err)
}

// expirer expires the snapshots in each store, even if another store failed.
type expirer struct {
	cfg     config.Config
	trusted []string
	policy  snapshot.Policy
	prefix  string // as it was typed
	cluster string
	here    bool // no cluster was named
	remove  bool
}

// scope returns the prefix of the names to expire.
func (x *expirer) scope(ctx context.Context, store snapshot.Store) (string, error) {
	if x.prefix != "" {
		return x.prefix, nil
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

func (x *expirer) store(ctx context.Context, c config.Store) (*expiry, error) {
	store, err := host.OpenStore(c)
	if err != nil {
		return &expiry{}, err
	}
	return x.expire(ctx, &library{store, x.cfg, x.trusted}, time.Duration(c.LockFor))
}

func (x *expirer) expire(ctx context.Context, lib *library, lockFor time.Duration) (*expiry, error) {
	e := &expiry{Store: lib.URL()}
	known, err := recallPolicies(lib)
	if err != nil {
		return e, err
	}
	scope, err := x.scope(ctx, lib.Store)
	if err != nil {
		return e, err
	}
	e.Plan, err = snapshot.PlanExpiry(ctx, lib.Store, scope, x.policy, lib.trusted, time.Now())
	if e.Plan != nil && err != nil {
		err = e.Plan.Allow(func(s *snapshot.ShrinkError) bool {
			return known.matches(known.key(s.Cluster, s.Node), x.policy) || x.here && known.matches(known.legacyKey(x.prefix), x.policy)
		})
		if err != nil {
			err = fmt.Errorf("%s: %w", lib.URL(), err)
		}
	}
	if e.Plan != nil {
		deltas, failed := planDeltas(ctx, lib, e.Plan)
		e.Deltas, err = deltas, errors.Join(err, failed)
	}
	if e.Plan == nil || !x.remove {
		return e, err
	}
	if err == nil {
		e.Done, err = snapshot.Expire(ctx, lib.Store, e.Plan)
	}
	if err == nil {
		err = known.remember(e.Plan, x.policy, x.prefix)
	}
	unextended := e.extend(ctx, lib.Store, lockFor)
	if err == nil && e.Deltas != nil {
		err = e.Deltas.remove(ctx, lib)
	}
	return e, errors.Join(err, unextended)
}
