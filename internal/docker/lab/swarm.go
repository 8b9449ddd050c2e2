package lab

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

const (
	swarmPort   = "2377"
	listenAddr  = "0.0.0.0:" + swarmPort
	joinTimeout = 60 * time.Second
	lockTimeout = 30 * time.Second

	// joinContinues is in the error of a dockerd that stops waiting after 20 s and continues to join
	// in the background (moby daemon/cluster/errors.go).
	joinContinues = "Timeout was reached before node joined"
)

// formSwarm creates the swarm on the first manager. Then the other managers join
// one after another, each until it is reachable, and finally the workers.
func (l *Lab) formSwarm(ctx context.Context) error {
	return l.nodes[0].withClient(func(first *client.Client) error {
		if err := l.initSwarm(ctx, first); err != nil {
			return fmt.Errorf("init swarm: %v", err)
		}
		cluster, err := first.SwarmInspect(ctx, client.SwarmInspectOptions{})
		if err != nil {
			return fmt.Errorf("read join tokens: %v", err)
		}
		tokens := cluster.Swarm.JoinTokens
		for _, n := range l.managers()[1:] {
			if err := n.join(ctx, first, tokens.Manager); err != nil {
				return err
			}
		}
		if err := each(l.workers(), func(n *Node) error { return n.join(ctx, first, tokens.Worker) }); err != nil {
			return err
		}
		return l.awaitLogs(ctx)
	})
}

// awaitLogs waits until every manager has the first manager's log. Docker lists a new manager as
// reachable before it has a log, and such a manager could not survive the loss of the others.
func (l *Lab) awaitLogs(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	var want uint64
	for _, n := range l.managers() {
		var end raftlog.End
		var readErr error // a log that is being written may fail to read
		err := await.Done(ctx, func() (bool, error) {
			end, readErr = raftlog.ReadEnd(os.DirFS(n.SwarmDir()), raftlog.End{})
			want = cmp.Or(want, end.Index)
			return readErr == nil && want > 0 && end.Index >= want, nil
		})
		if err != nil {
			return fmt.Errorf("wait for %s to get the log: %w", n.Name, errors.Join(err, readErr))
		}
	}
	return nil
}

func (l *Lab) initSwarm(ctx context.Context, first *client.Client) error {
	_, err := first.SwarmInit(ctx, client.SwarmInitOptions{
		ListenAddr: listenAddr, AdvertiseAddr: l.nodes[0].Address.String(),
		Spec:             swarm.Spec{EncryptionConfig: swarm.EncryptionConfig{AutoLockManagers: l.Autolock()}},
		AutoLockManagers: l.Autolock(),
	})
	return err
}

// join adds the node to the swarm and waits until the first manager lists it as
// ready.
func (n *Node) join(ctx context.Context, first *client.Client, token string) error {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	err := n.withClient(func(c *client.Client) error {
		_, err := c.SwarmJoin(ctx, client.SwarmJoinOptions{
			ListenAddr: listenAddr, AdvertiseAddr: n.Address.String(),
			RemoteAddrs: []string{n.lab.nodes[0].Address.String() + ":" + swarmPort}, JoinToken: token,
		})
		return err
	})
	if err != nil && !strings.Contains(err.Error(), joinContinues) {
		return fmt.Errorf("join %s: %v", n.Name, err)
	}
	err = await.Done(ctx, func() (bool, error) { return n.hasJoined(ctx, first), nil })
	if err != nil {
		return fmt.Errorf("wait for %s to be counted: %v", n.Name, err)
	}
	return nil
}

// hasJoined reports whether the swarm lists the node as ready and, for a
// manager, as reachable.
func (n *Node) hasJoined(ctx context.Context, manager *client.Client) bool {
	list, err := manager.NodeList(ctx, client.NodeListOptions{})
	if err != nil {
		return false
	}
	for _, item := range list.Items {
		if item.Description.Hostname != n.Name || item.Status.State != swarm.NodeStateReady {
			continue
		}
		ms := item.ManagerStatus
		return n.Role == Worker || (ms != nil && ms.Reachability == swarm.ReachabilityReachable)
	}
	return false
}

// saveUnlockKey writes DIR/unlock.key and waits until all managers have encrypted their node keys,
// which happens about 2 s after dockerd's answer.
func (l *Lab) saveUnlockKey(ctx context.Context) error {
	if !l.Autolock() {
		return nil
	}
	key := ""
	err := l.nodes[0].withClient(func(c *client.Client) error {
		res, err := c.SwarmGetUnlockKey(ctx)
		key = res.Key
		return err
	})
	if err != nil {
		return fmt.Errorf("read unlock key: %v", err)
	}
	if err := durable.WriteFile(l.UnlockKeyFile(), []byte(key+"\n"), 0o600); err != nil {
		return err
	}
	return each(l.managers(), func(n *Node) error { return n.waitLocked(ctx) })
}

func (n *Node) waitLocked(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, lockTimeout)
	defer cancel()
	key := filepath.Join(n.SwarmDir(), nodecert.KeyFile)
	err := await.Done(ctx, func() (bool, error) {
		pem, err := os.ReadFile(key)
		return err == nil && bytes.Contains(pem, []byte("ENCRYPTED")), nil
	})
	if err != nil {
		return fmt.Errorf("wait for %s to lock its key: %w", n.Name, err)
	}
	return nil
}
