package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/gossip"
)

// GossipMerger is an optional interface of an Overlay.
type GossipMerger interface {
	// Outside returns the nodes that are not down, and are not gossip peers of this host's manager. It sets
	// their ID, Hostname, Host, Manager and Ready.
	Outside(ctx context.Context) ([]Node, error)
	// Introduce makes a node and this host's manager exchange their gossip state. keys are the gossip
	// keys. It is called concurrently, and returns within seconds.
	Introduce(ctx context.Context, n Node, keys [][]byte) error
}

const (
	outsideGossip = "The node is outside the managers' gossip, so overlay networks do not connect it with them."
	// gossipTimeout allows for a worker that has yet to connect and to receive the gossip keys.
	gossipTimeout  = 45 * time.Second
	gossipInterval = time.Second
)

// mergeGossip introduces the nodes outside the gossip to this manager, and returns a Problem for each
// one that stays outside, and their IDs.
func (r *run) mergeGossip(ctx context.Context) (problems []Problem, ids []string, err error) {
	merger, ok := r.o.Overlay.(GossipMerger)
	if !ok {
		return nil, nil, nil
	}
	keys := sync.OnceValues(r.gossipKeys)
	for begin, announced := time.Now(), false; ; {
		nodes, err := merger.Outside(ctx)
		nodes = slices.DeleteFunc(nodes, func(n Node) bool {
			return slices.ContainsFunc(r.journal.Problems, func(p Problem) bool { return p.Node == n.Hostname && strings.HasPrefix(p.Reason, noOverlay) })
		})
		problems, ids = nil, nil
		for i, failure := range introduceAll(ctx, merger, nodes, keys) {
			if n := nodes[i]; n.Ready || errors.Is(failure, gossip.ErrOtherKeys) {
				problems, ids = append(problems, r.gossipProblem(ctx, n, failure)), append(ids, n.ID)
			}
		}
		isLate := time.Since(begin) > gossipTimeout
		if err != nil && isLate { // until then, an election may be the cause
			r.o.Progress(fmt.Sprintf("warning: the gossip of the overlay networks cannot be checked: %v", err))
		}
		if err == nil && len(problems) == 0 || isLate {
			return problems, ids, nil
		}
		if len(problems) > 0 && !announced && time.Since(begin) > gossipInterval {
			announced = true
			r.o.Progress("waiting for " + problems[0].Node + " to join the gossip of the overlay networks")
		}
		if err := await.Sleep(ctx, gossipInterval); err != nil {
			return nil, nil, err
		}
	}
}

func introduceAll(ctx context.Context, merger GossipMerger, nodes []Node, keys func() ([][]byte, error)) []error {
	failures := make([]error, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		known, err := keys()
		if failures[i] = err; err == nil {
			wg.Go(func() { failures[i] = merger.Introduce(ctx, n, known) })
		}
	}
	wg.Wait()
	return failures
}

func (r *run) gossipKeys() (keys [][]byte, err error) {
	cluster, err := r.signingCluster()
	if err != nil {
		return nil, err
	}
	for _, k := range cluster.NetworkBootstrapKeys {
		if k.Subsystem == "networking:gossip" {
			keys = append(keys, k.Key)
		}
	}
	return keys, nil
}

func (r *run) gossipProblem(ctx context.Context, n Node, failure error) Problem {
	p := Problem{Node: n.Hostname, Reason: outsideGossip, Remedy: fmt.Sprintf("Check that 7946/tcp and 7946/udp are open between %s and the managers. ", n.Hostname)}
	nodes, _ := r.o.Gather.Survivor.Nodes(ctx) // the advice is useful without the address too
	leader, _ := find(nodes, func(n Node) bool { return n.Leader })
	command := "swarmdr recover worker --managers " + cmp.Or(leader.Addr, "ADDRESS")
	switch {
	case n.Manager:
		p.Remedy += restartAdvice(n.Hostname)
	case errors.Is(failure, gossip.ErrOtherKeys):
		p.Reason += " It has other gossip keys."
		p.Remedy = fmt.Sprintf("Run `%s --restart` on %s, which restarts its containers. Then repeat this run.", command, n.Hostname)
	default:
		p.Remedy += fmt.Sprintf("Then run `%s` on %s, and repeat this run.", command, n.Hostname)
	}
	return p
}
