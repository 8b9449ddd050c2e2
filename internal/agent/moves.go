package agent

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// Docker has no events for the tasks of other nodes. A list of all tasks is too costly in a large swarm, where the
// regular reading of the stores finds a move.
const (
	movesInterval      = 30 * time.Second
	maxWatchedServices = 200
	maxWatchedWorkers  = 50
)

// watchMoves reads the stores again when a service with local data has started on another node, has lost its tasks,
// or has got one again.
func (a *Agent) watchMoves(ctx context.Context) error {
	known := ""
	return await.Until(ctx, movesInterval, func() (bool, error) {
		r := a.Newest()
		if r == nil || len(r.Data.All()) == 0 || len(r.Data.Protection) > maxWatchedServices || r.Quorum.Workers > maxWatchedWorkers {
			return false, nil
		}
		listing, cancel := context.WithTimeout(ctx, movesInterval)
		defer cancel()
		swarm, err := a.client.Workloads(listing)
		if err != nil {
			return false, nil // the watcher reports a swarm that does not answer
		}
		state := ""
		model := workload.New(swarm)
		for _, move := range model.Moves() {
			state += fmt.Sprint(move.Placed, move.From.ID)
		}
		for _, b := range r.Data.All() {
			if b.Requested && model.IsDown(b.Service) {
				state += " " + b.Service
			}
			if ids := model.NodesOf(b.Service); b.Requested && len(ids) > 0 && !b.Unchanged && !slices.Contains(ids, b.NodeID) { // its host may have joined again
				state += " " + b.NodeID
			}
		}
		if state != known {
			a.store.wake()
		}
		known = state
		return false, nil
	})
}
