package agent

import (
	"context"
	"encoding/json"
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

// resumeTasks does the work of the guard of a pause, if that was killed too or has left with its unit.
func (a *Agent) resumeTasks(ctx context.Context) error {
	var failure errorLatch
	return await.Until(ctx, resumeInterval, func() (bool, error) {
		if err := a.cleanUpAfterPause(ctx); failure.isNew(err) && ctx.Err() == nil {
			a.log.Error("cannot clean up after the pause of a backup", "err", err)
		}
		return false, nil
	})
}

func (a *Agent) cleanUpAfterPause(ctx context.Context) error {
	n, err := node.New(a.host())
	if err == nil {
		err = n.Resume(ctx)
	}
	if err != nil || !n.HasAbandonedCopy() {
		return err
	}
	// The agent's sandbox cannot remove the files of other users.
	request, _ := json.Marshal(node.Request{Op: node.Clean}) // it has only a string
	result, err := a.ServeVolumes(ctx, request, func(string) {})
	if err == nil {
		_, err = node.ParseResult(result)
	}
	return err
}
