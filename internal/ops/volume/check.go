package volume

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

const checkTimeout = 5 * time.Second

// NodeProblem describes why a node cannot back up its data.
type NodeProblem struct {
	Hostname string
	Err      error
}

// CheckNodes asks each node that has data to back up whether it answers and has a usable restic.
func CheckNodes(ctx context.Context, h *host.Host) ([]NodeProblem, error) {
	s, err := openSwarm(ctx, h)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, checkTimeout, errors.New("the node did not answer within "+checkTimeout.String()))
	defer cancel()
	all := make([]NodeProblem, len(s.nodes))
	var wg sync.WaitGroup
	for i, n := range s.nodes {
		isHome := func(home workload.Home) bool { return home.NodeID == n.ID }
		switch all[i].Hostname = n.Name(); {
		case !slices.ContainsFunc(s.services, func(d workload.DataService) bool { return d.Policy != nil && slices.ContainsFunc(d.Homes, isHome) }):
		case !n.Ready:
			all[i].Err = errors.New("the node is down")
		default:
			wg.Go(func() { _, all[i].Err = s.call(ctx, n, node.Request{Op: node.Check}, func(string) {}) })
		}
	}
	wg.Wait()
	return slices.DeleteFunc(all, func(p NodeProblem) bool { return p.Err == nil }), nil
}
