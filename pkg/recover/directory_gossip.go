package recover

import (
	"context"
	"net"
	"sync"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/pkg/recover/internal/fault"
)

// GossipSuspecter is an optional interface of an Overlay.
type GossipSuspecter interface {
	// Suspect makes the node on host stop announcing the gossip members at some IP addresses, unless they still run.
	// keys are the gossip keys. It is called concurrently, and returns within seconds.
	Suspect(ctx context.Context, host string, addrs []string, keys [][]byte) error
}

// startRecovered runs StepStart. An unreachable worker does not delay dockerd.
func (d *directory) startRecovered(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { d.suspectOldManagers(ctx) })
	return fault.LeftDown(d.start(ctx))
}

// suspectOldManagers keeps the workers from announcing the old managers to the new ones. A worker that has lost
// most of its peers can need half a minute to notice. A dockerd that hears of another member at its own address
// takes itself for the outdated one, and stays outside the gossip until it restarts (libnetwork networkdb,
// purgeReincarnation; seen on 26.1.5).
func (d *directory) suspectOldManagers(ctx context.Context) {
	suspecter, ok := d.o.Overlay.(GossipSuspecter)
	e := &d.plan().Evidence
	if !ok || d.plan().serves() || len(e.Workers) == 0 {
		return
	}
	was, err := d.initialSwarm()
	if err != nil { // the next step reports it
		return
	}
	own, _, _ := net.SplitHostPort(d.plan().Address)
	addrs := []string{own}
	for _, p := range e.Peers {
		host, _, _ := net.SplitHostPort(p.Addr)
		addrs = append(addrs, host)
	}
	var wg sync.WaitGroup
	for _, w := range e.Workers {
		if n := was.nodes[w.NodeID]; n != nil && n.Status.Addr != "" {
			wg.Go(func() { _ = suspecter.Suspect(ctx, n.Status.Addr, addrs, gossipKeys(was.cluster)) }) // mergeGossip reports a split
		}
	}
	wg.Wait()
}

func gossipKeys(cluster *api.Cluster) (keys [][]byte) {
	for _, k := range cluster.NetworkBootstrapKeys {
		if k.Subsystem == "networking:gossip" {
			keys = append(keys, k.Key)
		}
	}
	return keys
}
