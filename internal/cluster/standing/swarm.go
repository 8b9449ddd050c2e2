package standing

import (
	"cmp"
	"context"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
	"github.com/swarmdr/swarmdr/internal/rules/successor"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// AskSwarm returns the timeline, and what the swarm has of a node. The answer is empty unless the manager has a leader.
func AskSwarm(ctx context.Context, client *engine.Client, nodeID string) replacement.Answer {
	ctx, cancel := context.WithTimeout(ctx, engineTimeout)
	defer cancel()
	cluster, err := client.Cluster(ctx)
	if err != nil {
		return replacement.Answer{}
	}
	node, err := client.FindNode(ctx, nodeID)
	if err != nil {
		return replacement.Answer{}
	}
	a := replacement.Answer{Membership: replacement.Member, Timeline: workload.ParseLineage(cluster.Labels).Own()}
	if node == nil {
		a.Membership = replacement.Removed
		if a.Removal, err = describeRemoval(ctx, client, nodeID); err != nil {
			return replacement.Answer{}
		}
		return a
	}
	if node.Stale {
		a.Membership = replacement.Stale
	}
	policy, _ := client.Policy(ctx) // without it, nothing counts as excluded
	a.Listing = &replacement.Listing{IsVoter: node.Addr != "", Labels: node.Labels, Exclude: policy.Exclude}
	return a
}

func describeRemoval(ctx context.Context, client *engine.Client, nodeID string) (r replacement.Removal, err error) {
	nodes, err := client.Nodes(ctx)
	if err != nil {
		return r, err
	}
	hostnames := map[string]string{}
	for _, n := range nodes {
		hostnames[n.NodeID] = cmp.Or(n.Hostname, n.NodeID)
	}
	for _, n := range nodes {
		if n.Labels[successor.Label(nodeID)] != "" {
			policy, _ := client.Policy(ctx) // without it, no data counts as stale
			r.Successor = hostnames[n.NodeID]
			r.Restored = replacement.FindRestored(policy.Runs.RestoredMounts, nodeID, n.NodeID, hostnames)
			return r, nil
		}
	}
	r.Constraints, err = client.ConstraintsOn(ctx, nodeID)
	return r, err
}
