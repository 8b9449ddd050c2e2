package setup

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/standing"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/catalog"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
)

// Accepted is the result of AcceptSwarm.
type Accepted struct {
	Cluster string `json:"cluster_id"`
	// Replaced is the swarm that was expected before. It is empty if nothing has changed.
	Replaced string `json:"replaced_cluster_id,omitempty"`
	// NeedsKit means that the configured recovery kit belongs to another swarm.
	NeedsKit bool `json:"needs_kit"`
	// Left means that this host was a manager, and is in no swarm now.
	Left bool `json:"left,omitempty"`
	// Overruled is the verdict that this host was replaced, if it had one.
	Overruled *replacement.Verdict `json:"overruled,omitempty"`
}

// AcceptSwarm records this host's current swarm as the expected swarm, or that the host has left its swarm.
// On a replaced host, it overrules that verdict instead.
func AcceptSwarm(ctx context.Context, h *host.Host) (*Accepted, error) {
	if found := standing.Check(ctx, h, standing.Timeout); found.Verdict != nil {
		return &Accepted{Cluster: found.Verdict.ClusterID, Overruled: found.Verdict}, overrule(ctx, h, found)
	}
	dir, err := h.SwarmDir(ctx)
	a := &Accepted{}
	if err == nil {
		a.Cluster = swarmdir.ClusterID(os.DirFS(dir))
	}
	if a.Cluster == "" && h.LostSwarmDir() != "" {
		return &Accepted{Left: true}, h.ForgetSwarmDir()
	}
	if a.Cluster == "" {
		return nil, cmp.Or(err, health.ErrNoSwarm)
	}
	old, err := h.ExpectedCluster(ctx, a.Cluster)
	if err != nil {
		return nil, err
	}
	a.NeedsKit = old.HasOtherKit(a.Cluster, h.Config.Kit.Anchor)
	if old.IsReplacedBy(a.Cluster) {
		a.Replaced = old.ID
	}
	return a, h.AcceptCluster(old, a.Cluster)
}

// overrule needs no store. Only a manager that still has its swarm makes its timeline the latest.
func overrule(ctx context.Context, h *host.Host, found standing.Result) error {
	v := found.Verdict
	stateDir, err := h.StateDir()
	if err != nil {
		return err
	}
	if found.HasLog && !v.Recovered.IsZero() {
		ctx, cancel := context.WithTimeout(ctx, standing.Timeout)
		defer cancel()
		if err := catalog.AcceptTimeline(ctx, h, v.ClusterID, found.Timeline.ID, "recover accept on "+v.Hostname); err != nil {
			h.Noticef("warning: `latest` may still mean timeline %s: %v. Run `swarmdr status` when the stores answer.", v.Timeline, err)
		}
	}
	return standing.Overrule(stateDir, v)
}

// checkCluster refuses to set up a swarm that has replaced the expected swarm. A kit confirms the
// swarm: useKit rejects the kit of another swarm.
func (r *run) checkCluster(ctx context.Context) error {
	old, err := r.host.ExpectedCluster(ctx, r.node.ClusterID)
	if err != nil { // this run may be about to repair the store
		slog.Info("cannot determine whether the swarm was replaced", "err", err)
	}
	r.expected = old
	if old.IsReplacedBy(r.node.ClusterID) && r.Kit == nil {
		return fmt.Errorf("%w: %s was in cluster %s and is now in cluster %s", host.ErrSwarmReplaced, r.node.Hostname, old.ID, r.node.ClusterID)
	}
	return nil
}

// chooseShape decides on single_manager. Only the first setup of a swarm assumes that a single manager
// is intended: later, the others may have been lost.
func (r *run) chooseShape(ctx context.Context) error {
	a := &r.Answers
	alone := r.node.Managers == 1
	switch {
	case a.SingleManager != nil && *a.SingleManager && !alone:
		return host.Usagef("--single-manager: this swarm has %d managers", r.node.Managers)
	case a.SingleManager != nil:
	case !alone:
		a.SingleManager = new(false)
	case !r.manager.IsNew():
		a.SingleManager = new(r.host.IsSingleManager())
	case r.Kit != nil:
		a.SingleManager = new(r.Kit.Settings != nil && r.Kit.Settings.SingleManager)
	default:
		first, err := readClaim(ctx, r.engine)
		if err != nil {
			return err
		}
		a.SingleManager = new(r.host.IsSingleManager() || (!r.recovered() && (first.NodeID == "" || first.NodeID == r.node.NodeID)))
	}
	if *a.SingleManager {
		r.progressf("Managers", "%s is intended to be the only manager", r.node.Hostname)
	}
	return nil
}

// acceptCluster runs before the files are written, while the configuration still names the old kit.
func (r *run) acceptCluster(context.Context) error {
	return r.host.AcceptCluster(r.expected, r.node.ClusterID)
}

// recordCluster runs after the files are written, so that an interrupted run cannot revive an earlier
// single_manager.
func (r *run) recordCluster(ctx context.Context) error {
	h := r.host.WithConfig(r.plan.Config)
	if _, err := h.RememberCluster(ctx, r.node.ClusterID); err != nil {
		r.warnf("the cluster ID is not recorded yet: %v", err)
	}
	if dir, err := h.SwarmDir(ctx); err == nil {
		if err := h.RememberSwarmDir(dir); err != nil {
			return err
		}
	}
	return h.ForgetManagers()
}
