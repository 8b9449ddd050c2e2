package backup

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

const (
	askTimeout = 2 * time.Second
	// linkTimeout is how long a broken link delays a stop before the stop is refused. By default the
	// agents probe every 15 s, and their last probe may have hit a manager that was restarting.
	linkTimeout = 20 * time.Second
)

// AskAgents returns the replies of the managers' agents by node ID, omitting the agents that fail.
func AskAgents(ctx context.Context, h *host.Host) map[string]health.Local {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	agents, err := FindAgents(ctx, h, func() (unlock.Key, error) { return h.UnlockKey(ctx) })
	if err != nil {
		slog.Debug("cannot find the agents", "err", err)
		return nil
	}
	defer agents.Client.Close()
	replies := map[string]health.Local{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, p := range agents.Peers {
		wg.Go(func() {
			if local, err := agents.Client.Local(ctx, p); err == nil {
				mu.Lock()
				defer mu.Unlock()
				replies[p.NodeID] = local
			}
		})
	}
	wg.Wait()
	return replies
}

// checkLinks returns dockerd.ErrUnsafe if the agents' probes show that no manager could lead without
// this manager. The API shows only the links of the current leader.
func checkLinks(ctx context.Context, swarm Swarm, ask func(context.Context) map[string]health.Local, nodeID string) error {
	for deadline := time.Now().Add(linkTimeout); ; {
		replies := ask(ctx)
		delete(replies, nodeID)
		if len(replies) == 0 {
			return nil
		}
		view, err := swarm.Quorum(ctx)
		if err != nil {
			return fmt.Errorf("%w: the managers cannot be counted: %w", dockerd.ErrUnsafe, err)
		}
		health.AddPeerFacts(view, replies)
		safe, reason := quorum.Judge(view).SafeToStop(nodeID)
		if safe {
			return nil
		}
		if !time.Now().Before(deadline) {
			return fmt.Errorf("%w: %s", dockerd.ErrUnsafe, reason)
		}
		if err := await.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
}
