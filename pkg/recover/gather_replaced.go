package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// RunningSwarm is a swarm other than the snapshot's, which this host's dockerd leads or follows.
type RunningSwarm struct {
	ClusterID string `json:"cluster_id"`
	// Nodes are the host names of its other nodes, and Services the names of its services.
	Nodes    []string `json:"nodes,omitempty"`
	Services []string `json:"services,omitempty"`
}

// isInOtherSwarm reports whether dockerd is in a swarm other than the one to recover.
func (e *Evidence) isInOtherSwarm() bool {
	return e.Engine.ClusterID != "" && e.Engine.ClusterID != e.Contents.ClusterID
}

// queryRunningSwarm lists the nodes and services that a recovery would displace.
func (e *Evidence) queryRunningSwarm(ctx context.Context, d Survivor) error {
	if !e.Leads || !e.isInOtherSwarm() {
		return nil
	}
	running := &RunningSwarm{ClusterID: e.Engine.ClusterID}
	nodes, err := d.Nodes(ctx)
	if err != nil {
		return fmt.Errorf("list the nodes of the swarm %s: %w", running.ClusterID, err)
	}
	for _, n := range nodes {
		if n.ID != e.Engine.NodeID {
			running.Nodes = append(running.Nodes, cmp.Or(n.Hostname, n.ID))
		}
	}
	services, err := d.Services(ctx)
	if err != nil {
		return fmt.Errorf("list the services of the swarm %s: %w", running.ClusterID, err)
	}
	for _, s := range services {
		running.Services = append(running.Services, s.Name)
	}
	slices.Sort(running.Nodes)
	slices.Sort(running.Services)
	e.Snapshot.Running = running
	return nil
}

// refuse allows only the replacement of a swarm that consists of this host.
func (r *RunningSwarm) refuse(o PlanOptions) error {
	switch {
	case !o.OtherSwarm:
		return fmt.Errorf("dockerd is in the swarm %s: %w", r.ClusterID, ErrOtherSwarm)
	case len(r.Nodes) > 0:
		return fmt.Errorf("dockerd is in the swarm %s: %w: %s", r.ClusterID, ErrOtherNodes, strings.Join(r.Nodes, ", "))
	}
	return nil
}

// ErrOtherNodes is returned by NewPlan if the swarm that a snapshot would replace has other nodes.
var ErrOtherNodes = errors.New("that swarm has other nodes")

func (r *RunningSwarm) warning() string {
	stops := "It has no services."
	if len(r.Services) > 0 {
		stops = "Its services stop: " + strings.Join(r.Services, ", ") + "."
	}
	return fmt.Sprintf("the swarm %s, which runs on this host now, is replaced. %s Its directory and all volumes are kept, and `swarmdr recover rollback` brings it back.", r.ClusterID, stops)
}
