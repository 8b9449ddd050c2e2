package restore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/probe"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// overlay implements recovery.Overlay with the managers' ports, their agents and ssh.
type overlay struct{ target *Target }

func (overlay) Closed(ctx context.Context, addrs []string) []bool {
	return probe.WithoutGossip(ctx, addrs)
}

// Restart asks the manager's agent, and otherwise runs swarmdr on its host through ssh.
func (o overlay) Restart(ctx context.Context, n recovery.Node, token string) error {
	err := o.restartByAgent(ctx, n, token)
	for _, m := range o.target.managers {
		url := m.Client.Host()
		if err == nil || !strings.HasPrefix(url, "ssh://") {
			continue
		}
		if st, statusErr := (engine.Daemon{Client: m.Client}).Status(ctx); statusErr == nil && st.NodeID == n.ID {
			return restartBySSH(ctx, url)
		}
	}
	return err
}

// restartByAgent uses the certificate that this manager has now, not the certificate in a snapshot.
func (o overlay) restartByAgent(ctx context.Context, n recovery.Node, token string) error {
	a := newAgents(o.target.host.Config, o.target.gather.Dir, nil, o.target.gather.Key)
	if a == nil {
		return errors.New("the configuration has no port for agents")
	}
	defer a.close()
	peer := a.peer(recovery.Peer{NodeID: n.ID, Hostname: n.Hostname, Addr: n.Addr})
	return a.client.Restart(ctx, peer, rpc.HoldRequest{Token: token})
}

// restartTimeout covers the lock, the stop and the start on the other host.
const restartTimeout = 6 * time.Minute

// restartBySSH runs the command that an agent would run, with the same checks and the same guard.
func restartBySSH(ctx context.Context, url string) error {
	ctx, cancel := context.WithTimeout(ctx, restartTimeout)
	defer cancel()
	var answer struct {
		Error string `json:"error"`
	}
	if err := engine.RemoteSwarmdr(ctx, url, &answer, "agent", "query", "restart"); err != nil || answer.Error == "" {
		return err
	}
	return fmt.Errorf("swarmdr on %s: %s", url, answer.Error)
}
