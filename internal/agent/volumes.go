package agent

import (
	"context"
	"os/exec"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

var _ rpc.Volumes = (*Agent)(nil)

const resumeInterval = 5 * time.Second

// TrustsWithVolumes implements rpc.Volumes. It accepts the managers that dockerd knows.
func (a *Agent) TrustsWithVolumes(nodeID string) bool {
	remotes, _ := recovery.ReadRemotes(a.dir) // a missing file means no known managers
	return slices.ContainsFunc(remotes, func(r recovery.Remote) bool { return r.NodeID == nodeID })
}

// ServeVolumes implements rpc.Volumes.
func (a *Agent) ServeVolumes(ctx context.Context, request []byte, onStep func(string)) ([]byte, error) {
	cmd := exec.CommandContext(ctx, a.program.path, "volume", "node", "--restricted")
	cmd.Env = a.program.env
	return node.Call(ctx, cmd, request, onStep)
}

// resumeTasks resumes the tasks that a backup has left paused, if its guard was killed too.
func (a *Agent) resumeTasks(ctx context.Context) error {
	var failure errorLatch
	return await.Until(ctx, resumeInterval, func() (bool, error) {
		if err := node.Resume(ctx, a.host()); failure.isNew(err) && ctx.Err() == nil {
			a.log.Error("cannot resume the tasks that a backup has paused", "err", err)
		}
		return false, nil
	})
}
