package lab

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/docker/sandbox"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// Timeouts for dockerd. Docker Engine 29.7.2 takes about 10 s for the first start after a SIGKILL.
const (
	// StopTimeout is the default time for dockerd and containerd to stop.
	StopTimeout  = 30 * time.Second
	startTimeout = 60 * time.Second
	killTimeout  = 10 * time.Second
)

// Kill sends SIGKILL to dockerd and containerd of the named nodes, to simulate a crash. Shims and
// containers keep running. A process that has already exited is not an error.
func (l *Lab) Kill(names ...string) error {
	nodes, err := l.nodesNamed(names)
	if err != nil {
		return err
	}
	return each(nodes, (*Node).kill)
}

func (n *Node) kill() error {
	ctx, cancel := context.WithTimeout(context.Background(), killTimeout)
	defer cancel()
	err := await.Done(ctx, func() (bool, error) {
		left := n.daemons()
		for _, p := range left {
			_ = syscall.Kill(p.pid, syscall.SIGKILL)
		}
		return len(left) == 0, nil
	})
	if err != nil {
		return fmt.Errorf("kill dockerd of %s: %w", n.Name, err)
	}
	return nil
}

// Stop terminates dockerd of the named nodes, then containerd, and kills any that are still running
// after timeout: a manager that is locked or has no leader ignores SIGTERM. A process that has already
// exited is not an error.
func (l *Lab) Stop(ctx context.Context, timeout time.Duration, names ...string) error {
	nodes, err := l.nodesNamed(names)
	if err != nil {
		return err
	}
	return each(nodes, func(n *Node) error { return n.stop(ctx, timeout) })
}

func (n *Node) stop(ctx context.Context, timeout time.Duration) error {
	stopping, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for _, comm := range []string{dockerdComm, containerdComm} {
		if err := n.terminate(stopping, comm); err != nil {
			break
		}
	}
	if ctx.Err() != nil {
		return fmt.Errorf("stop dockerd of %s: %w", n.Name, ctx.Err())
	}
	if len(n.daemons()) > 0 {
		n.lab.reportf("%s: still running after %s, killed", n.Name, timeout)
	}
	return n.kill()
}

// terminate sends SIGTERM and waits. It sends it only once, because a second
// signal makes dockerd skip its clean shutdown.
func (n *Node) terminate(ctx context.Context, comm string) error {
	for _, p := range n.running(comm) {
		_ = syscall.Kill(p.pid, syscall.SIGTERM)
	}
	return await.Done(ctx, func() (bool, error) { return len(n.running(comm)) == 0, nil })
}

func (n *Node) running(comm string) []process {
	return slices.DeleteFunc(n.daemons(), func(p process) bool { return p.comm != comm })
}

// Start starts containerd and dockerd of the named nodes and returns when their API answers. It does
// not unlock them. A dockerd that is already up is not an error.
func (l *Lab) Start(ctx context.Context, names ...string) error {
	nodes, err := l.nodesNamed(names)
	if err != nil {
		return err
	}
	return each(nodes, func(n *Node) error { return n.start(ctx) })
}

func (n *Node) start(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	lock, err := durable.Lock(ctx, n.path("start.lock"))
	if err != nil {
		return fmt.Errorf("start %s: %w", n.Name, err)
	}
	return errors.Join(n.startLocked(ctx), lock.Close())
}

func (n *Node) startLocked(ctx context.Context) error {
	daemon, err := n.ensureRunning()
	if err != nil {
		return err
	}
	return n.waitAPI(ctx, daemon)
}

func (n *Node) ensureRunning() (process, error) {
	if running := n.running(dockerdComm); len(running) > 0 {
		return running[0], nil
	}
	// A containerd without a dockerd is left from a crash.
	if err := n.kill(); err != nil {
		return process{}, err
	}
	return n.launch()
}

// waitAPI returns when dockerd answers or has exited.
func (n *Node) waitAPI(ctx context.Context, daemon process) error {
	err := n.withClient(func(c *client.Client) error {
		return await.Done(ctx, func() (bool, error) {
			if !daemon.alive() {
				return false, fmt.Errorf("dockerd exited: %s", sandbox.LogTail(n.LogFile()))
			}
			_, err := c.Info(ctx, client.InfoOptions{})
			return err == nil, nil
		})
	})
	if err != nil {
		return fmt.Errorf("start dockerd of %s: %w", n.Name, err)
	}
	return nil
}
