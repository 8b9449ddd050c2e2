package restore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// attributeCacheTime is how long an NFS client may show an outdated directory. See acdirmax in nfs(5).
const attributeCacheTime = 65 * time.Second

// checkVisible fails unless a node sees the files that another step has restored on a share. It may have mounted another one.
func (e *execution) checkVisible(ctx context.Context, n workload.Node, mounts []node.Mount) error {
	deadline := time.Now().Add(min(attributeCacheTime, e.Wait))
	return await.Until(ctx, time.Second, func() (bool, error) {
		present, err := e.checkMounted(ctx, n, mounts)
		unseen, found := find.First(mounts, func(m node.Mount) bool {
			hasFiles := m.Shared && m.Files > m.Changed && m.Dumped == "" && !e.isLoadedInto(m.Data)
			return hasFiles && !slices.Contains(present, m.Data)
		})
		if err == nil && found && time.Now().After(deadline) {
			err = fmt.Errorf("%s does not see the restored files in %s, so it may have mounted another share there", n.Name(), unseen.Data)
		}
		return !found, err
	})
}

// isLoadedInto reports whether shared data may stay empty until a dump is loaded.
func (e *execution) isLoadedInto(d workload.Data) bool {
	return slices.ContainsFunc(e.steps, func(s *Step) bool { return s.isDump() && s.places(s.dataWhere(isOnShare)...).Overlap(s.places(d)) })
}

// awaitRemoteUsers asks the nodes, because Swarm shows a task as rejected while its container is still running.
func (e *execution) awaitRemoteUsers(ctx context.Context, step *Step) error {
	now, err := e.Editor.Workloads(ctx)
	if err != nil {
		return err
	}
	for _, s := range e.Inventory.Services {
		homes := slices.DeleteFunc(slices.Clone(s.Homes), func(h workload.Home) bool { return len(step.disturbs(s, workload.Home{Data: h.Data})) == 0 })
		for _, n := range now.Nodes {
			isHome := slices.ContainsFunc(homes, func(h workload.Home) bool { return h.NodeID == n.ID })
			hasMovedThere := len(homes) > 0 && len(homes) == len(s.Homes) && slices.ContainsFunc(now.Tasks, func(t workload.Task) bool {
				return t.ServiceID == s.ID && t.NodeID == n.ID && t.Created.After(e.Refreshed)
			})
			if !n.Ready || n.ID == step.node.ID || (!isHome && !hasMovedThere) {
				continue
			}
			request := node.Request{Op: node.AwaitExit, ServiceID: s.ID, Timeout: e.Wait}
			if _, err := e.Call(ctx, n, request, volume.StepsOf(e.Progress, s.Name, n.Name())); err != nil {
				return fmt.Errorf("stop service %s on %s: %w", s.Name, n.Name(), err)
			}
		}
	}
	return nil
}
