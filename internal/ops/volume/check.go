package volume

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
)

const checkTimeout = 5 * time.Second

// NodeProblem describes why a node cannot back up its data.
type NodeProblem struct {
	NodeID, Hostname string
	Manager          bool
	Err              error
}

// CheckNodes asks each of these nodes that is in the swarm whether it answers and has a usable restic.
func CheckNodes(ctx context.Context, h *host.Host, nodeIDs []string) ([]NodeProblem, error) {
	s, err := openSwarm(ctx, h)
	if err != nil {
		return nil, err
	}
	return s.checkNodes(ctx, nodeIDs), nil
}

func (s *swarm) checkNodes(ctx context.Context, nodeIDs []string) []NodeProblem {
	ctx, cancel := context.WithTimeoutCause(ctx, checkTimeout, errors.New("the node did not answer within "+checkTimeout.String()))
	defer cancel()
	all := make([]NodeProblem, len(s.nodes))
	var wg sync.WaitGroup
	for i, n := range s.nodes {
		all[i] = NodeProblem{NodeID: n.ID, Hostname: n.Name(), Manager: n.Manager}
		switch {
		case !slices.Contains(nodeIDs, n.ID):
		case !n.Ready:
			all[i].Err = ErrNodeDown
		default:
			wg.Go(func() { _, all[i].Err = s.call(ctx, n, node.Request{Op: node.Check}, func(string) {}) })
		}
	}
	wg.Wait()
	return slices.DeleteFunc(all, func(p NodeProblem) bool { return p.Err == nil })
}
