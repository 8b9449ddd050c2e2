package agent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// ErrDataRootMoved is returned by Serve if a new Agent must take over.
var ErrDataRootMoved = errors.New("the data root of dockerd has moved")

// renewalFile names the data root for which the sandbox was renewed, until the agent has access to it. It prevents
// endless restarts.
const renewalFile = "sandbox-renewal"

// followDataRoot restarts the agent once the node runs from another directory. The mounts of the sandbox, like most
// parts of the agent, are fixed at the start.
func (a *Agent) followDataRoot(ctx context.Context) error {
	isSandboxed := runsInUnit(os.DirFS("/")) && a.client.IsLocal()
	var failure errorLatch
	for await.Sleep(ctx, a.watcher.untilNextCheck(time.Now())) == nil {
		root := a.dataRoot(ctx)
		if root == "" || a.Newest() == nil {
			continue
		}
		hasMoved := a.initial.SwarmDir == "" && filepath.Join(root, "swarm") != a.dir
		if isSandboxed {
			restarts, err := a.renewSandbox(ctx, root, hasMoved)
			if failure.isNew(err) && ctx.Err() == nil {
				a.log.Error("the agent lacks access to Docker's data root. Run `swarmdr setup` and `systemctl restart swarmdr`", "root", root, "err", err)
			}
			if restarts {
				continue
			}
		}
		if hasMoved {
			return fmt.Errorf("%w to %s", ErrDataRootMoved, root)
		}
	}
	return nil
}

// dataRoot returns "" unless dockerd runs a node. If dockerd has started on an empty data root by mistake, the agent
// needs the old one to report the cause.
func (a *Agent) dataRoot(ctx context.Context) string {
	st, err := a.watcher.checker.monitor.Status(ctx) // shares the request of the check
	if err != nil && !errors.Is(err, engine.ErrUnavailable) {
		ctx, cancel := context.WithTimeout(ctx, host.StatusTimeout)
		defer cancel()
		st, err = a.client.Status(ctx)
	}
	if err != nil || st.State == engine.StateInactive {
		return ""
	}
	return st.DataRoot
}

// renewSandbox has a transient unit update and restart the agent's unit, if root requires that.
func (a *Agent) renewSandbox(ctx context.Context, root string, hasMoved bool) (restarts bool, err error) {
	problem := a.checkAccess(ctx, root)
	if errors.Is(problem, unix.EIO) { // only a process outside the sandbox can see whether the disk was replaced
		return false, a.requestRenewal(ctx)
	}
	renewed, _ := textfile.Read(a.path(renewalFile)) // usually missing
	if problem == nil && !hasMoved {
		return false, os.RemoveAll(a.path(renewalFile))
	}
	if string(renewed) == root {
		return false, problem
	}
	if err := durable.WriteFile(a.path(renewalFile), []byte(root), 0o600); err != nil {
		return false, err
	}
	a.log.Warn("the agent restarts to follow Docker's data root", "root", root)
	err = a.requestRenewal(ctx)
	if err != nil && ctx.Err() == nil {
		return false, errors.Join(err, os.Remove(a.path(renewalFile))) // the next check tries again
	}
	return true, nil
}

func (a *Agent) requestRenewal(ctx context.Context) error {
	argv := []string{a.program.path, "agent", "query", topicSandbox, "--host", a.host().DockerHost()}
	if a.configCopy != "" {
		argv = append(argv, "--config", a.configCopy)
	}
	return (&dockerd.Systemd{}).RunTransient(ctx, fmt.Sprintf("swarmdr-data-root-%d.service", os.Getpid()), argv, nil, nil)
}

// checkAccess returns an error if the sandbox hides root, makes it read-only, or has an earlier directory at its path.
func (a *Agent) checkAccess(ctx context.Context, root string) error {
	dir := filepath.Join(root, "swarm")
	if _, err := os.Stat(dir); err != nil {
		return err
	}
	if err := unix.Access(root, unix.W_OK); errors.Is(err, unix.EROFS) {
		return err
	}
	return a.host().CheckDirIsCurrent(ctx, dir)
}
