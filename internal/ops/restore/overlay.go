package restore

import (
	"context"
	"errors"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/docker/probe"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// overlay implements recovery.Overlay with the managers' ports and agents.
type overlay struct{ target *Target }

func (overlay) Closed(ctx context.Context, addrs []string) []bool {
	return probe.WithoutGossip(ctx, addrs)
}

// Restart uses the certificate that this manager has now, not the one in a snapshot.
func (o overlay) Restart(ctx context.Context, n recovery.Node, token string) error {
	a := newAgents(o.target.host.Config, o.target.gather.Dir, nil, o.target.gather.Key)
	if a == nil {
		return errors.New("the configuration has no port for agents")
	}
	defer a.close()
	peer := a.peer(recovery.Peer{NodeID: n.ID, Hostname: n.Hostname, Addr: n.Addr})
	return a.client.Restart(ctx, peer, rpc.HoldRequest{Token: token})
}
