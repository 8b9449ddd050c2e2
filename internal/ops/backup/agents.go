package backup

import (
	"context"
	"fmt"
	"net"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Agents reaches the managers of the swarm through their agents. It implements Agent.
type Agents struct {
	Client *rpc.Client
	// Peers are the managers, this one included, sorted by host name.
	Peers []rpc.Peer
}

// FindAgents finds the agents through the API of the swarm, which needs a leader. key
// returns the unlock key for this manager's certificate. Close Client when done.
func FindAgents(ctx context.Context, h *host.Host, key func() (unlock.Key, error)) (*Agents, error) {
	if h.Config.Agent.Listen == "" {
		return nil, fmt.Errorf("%w: agent.listen is empty in the configuration", ErrNoAgent)
	}
	_, port, err := net.SplitHostPort(h.Config.Agent.Listen)
	if err != nil {
		return nil, host.Usagef("agent.listen: %v", err)
	}
	client, err := h.Engine()
	if err != nil {
		return nil, err
	}
	managers, err := client.Managers(ctx)
	if err != nil {
		return nil, err
	}
	dir, err := h.SwarmDir(ctx)
	if err != nil {
		return nil, err
	}
	a := &Agents{Peers: rpc.PeersOf(rpc.MembersOf(managers), port)}
	isManager := func(id string) bool { _, err := a.peer(id); return err == nil }
	identity, err := rpc.SwarmIdentity(ctx, client, rpc.IdentityOptions{Dir: dir, Key: key, Manager: isManager})
	if err != nil {
		return nil, err
	}
	a.Client = rpc.NewClient(identity)
	return a, nil
}

func (a *Agents) peer(nodeID string) (rpc.Peer, error) {
	for _, p := range a.Peers {
		if p.NodeID == nodeID {
			return p, nil
		}
	}
	return rpc.Peer{}, fmt.Errorf("node %s was not a manager when this backup began", nodeID)
}

// Local implements Agent.
func (a *Agents) Local(ctx context.Context, nodeID string) (health.Local, error) {
	p, err := a.peer(nodeID)
	if err != nil {
		return health.Local{}, err
	}
	return a.Client.Local(ctx, p)
}

// Backup implements Agent.
func (a *Agents) Backup(ctx context.Context, nodeID string, r rpc.BackupRequest, onStep func(rpc.Step)) (rpc.BackupResult, error) {
	p, err := a.peer(nodeID)
	if err != nil {
		return rpc.BackupResult{}, err
	}
	return a.Client.Backup(ctx, p, r, onStep)
}
