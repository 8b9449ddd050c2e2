package cli

import (
	"context"
	"crypto/x509"
	"fmt"
	"net"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/backup"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// agents reaches the managers of the swarm through their agents.
type agents struct {
	client *rpc.Client
	peers  map[string]rpc.Peer // by node id
}

var _ backup.Agent = (*agents)(nil)

// newAgents finds the agents through the swarm's API, which a rolling backup needs
// anyway.
func newAgents(ctx context.Context, cfg config.Config, client *engine.Client, key func() (unlock.Key, error)) (*agents, error) {
	if cfg.Agent.Listen == "" {
		return nil, fmt.Errorf("%w: agent.listen is empty in the configuration", backup.ErrNoAgent)
	}
	_, port, err := net.SplitHostPort(cfg.Agent.Listen)
	if err != nil {
		return nil, usagef("agent.listen: %v", err)
	}
	dir, err := host.SwarmDir(ctx, cfg, client.Host())
	if err != nil {
		return nil, err
	}
	managers, err := client.Managers(ctx)
	if err != nil {
		return nil, err
	}
	roots, err := health.SwarmRoots(ctx, client, dir, key)
	if err != nil {
		return nil, err
	}
	a := &agents{peers: map[string]rpc.Peer{}}
	for _, p := range rpc.PeersOf(rpc.MembersOf(managers), port) {
		a.peers[p.NodeID] = p
	}
	a.client = rpc.NewClient(rpc.NewIdentity(rpc.IdentityOptions{
		Dir:     dir,
		Key:     key,
		Roots:   func() []*x509.Certificate { return roots },
		Manager: func(id string) bool { _, known := a.peers[id]; return known },
	}))
	return a, nil
}

// Close closes the idle connections.
func (a *agents) Close() { a.client.Close() }

func (a *agents) peer(nodeID string) (rpc.Peer, error) {
	p, known := a.peers[nodeID]
	if !known {
		return p, fmt.Errorf("node %s was not a manager when this backup began", nodeID)
	}
	return p, nil
}

// Local implements backup.Agent.
func (a *agents) Local(ctx context.Context, nodeID string) (health.Local, error) {
	p, err := a.peer(nodeID)
	if err != nil {
		return health.Local{}, err
	}
	return a.client.Local(ctx, p)
}

// Backup implements backup.Agent.
func (a *agents) Backup(ctx context.Context, r backup.Request, progress func(string)) (backup.Backup, error) {
	p, err := a.peer(r.NodeID)
	if err != nil {
		return backup.Backup{}, err
	}
	b, err := a.client.Backup(ctx, p, rpc.BackupRequest{
		Mode: r.Mode, LeaseOwner: r.Lease.Owner, LeaseNonce: r.Lease.Nonce,
	}, func(s rpc.Step) { progress(s.Text) })
	if b.Exit != 0 || b.Error != "" {
		err = nil // the result reports the failure
	}
	return backup.Backup{Snapshot: b.Snapshot, Down: b.Down, Exit: b.Exit, Error: b.Error}, err
}
