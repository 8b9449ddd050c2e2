package recover

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// GossipProber is an optional interface of an Overlay. Without it, a run does not wait for a worker that
// the swarm lists as down.
type GossipProber interface {
	// Gossips reports whether host accepts connections to port 7946. It is called concurrently, and returns
	// within seconds.
	Gossips(ctx context.Context, host string) bool
}

// reconnectTimeout allows for a worker that picks one of its managers at random, the lost ones too. It pauses
// for up to 8 s after each failure (swarmkit agent/agent.go, maxSessionFailureBackoff).
const reconnectTimeout = 2 * time.Minute

// awaitReturningWorkers waits for the workers among nodes that are down although their dockerd runs, if a service
// may need them. It reports whether one has connected.
func (p *placer) awaitReturningWorkers(ctx context.Context, d ServiceEditor, nodes []workload.Node, short []workload.Shortfall) bool {
	prober, ok := p.o.Overlay.(GossipProber)
	if !ok || !slices.ContainsFunc(short, func(f workload.Shortfall) bool { return !f.Waits }) {
		return false
	}
	awaited := returningWorkers(ctx, prober, nodes)
	count := len(awaited)
	for _, n := range awaited {
		p.o.Progress("waiting for worker " + n.Name() + ", which runs but has not found a manager yet")
	}
	deadline := time.Now().Add(min(p.o.Wait, reconnectTimeout))
	for len(awaited) > 0 && time.Now().Before(deadline) && await.Sleep(ctx, servicesInterval) == nil {
		swarm, _ := d.Workloads(ctx) // an election may be under way
		awaited = slices.DeleteFunc(awaited, func(worker workload.Node) bool {
			return slices.ContainsFunc(swarm.Nodes, func(n workload.Node) bool { return n.ID == worker.ID && n.Ready })
		})
	}
	return len(awaited) < count
}

func returningWorkers(ctx context.Context, prober GossipProber, nodes []workload.Node) (workers []workload.Node) {
	runs := make([]bool, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		// A host that has joined again also leaves its old node behind.
		isConnected := slices.ContainsFunc(nodes, func(other workload.Node) bool { return other.Ready && other.Addr == n.Addr })
		if !isConnected && !n.Manager && n.Addr != "" && n.Availability != workload.Drain {
			wg.Go(func() { runs[i] = prober.Gossips(ctx, n.Addr) })
		}
	}
	wg.Wait()
	for i, n := range nodes {
		if runs[i] {
			workers = append(workers, n)
		}
	}
	return workers
}
