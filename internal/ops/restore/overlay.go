package restore

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/probe"
	"github.com/swarmdr/swarmdr/internal/sys/gossip"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// overlay implements recovery.Overlay with the managers' ports, their agents and ssh.
type overlay struct{ target *Target }

func (overlay) Closed(ctx context.Context, addrs []string) []bool {
	return probe.WithoutGossip(ctx, addrs)
}

var (
	_ recovery.GossipMerger    = overlay{}
	_ recovery.GossipProber    = overlay{}
	_ recovery.GossipSuspecter = overlay{}
)

func (overlay) Gossips(ctx context.Context, host string) bool { return probe.Gossips(ctx, host) }

func (o overlay) Outside(ctx context.Context) (nodes []recovery.Node, err error) {
	st, err := o.target.outage.Client.Status(ctx)
	if err != nil {
		return nil, err
	}
	outside, err := o.target.outage.Client.OutsideGossip(ctx, st.NodeID)
	for _, n := range outside {
		nodes = append(nodes, recovery.Node{ID: n.ID, Hostname: n.Hostname, Host: n.Addr, Manager: n.Manager, Ready: n.Expected})
	}
	return nodes, err
}

func (o overlay) Introduce(ctx context.Context, n recovery.Node, keys [][]byte) error {
	st, err := o.target.outage.Client.Status(ctx)
	if err != nil {
		return err
	}
	own := st.NodeAddr
	if !probe.Gossips(ctx, own) { // behind NAT, the host may not reach its own address
		own = "localhost"
	}
	return gossip.Introduce(ctx, net.JoinHostPort(own, probe.Gossip), net.JoinHostPort(n.Host, probe.Gossip), keys)
}

func (overlay) Suspect(ctx context.Context, host string, addrs []string, keys [][]byte) error {
	return gossip.Suspect(ctx, net.JoinHostPort(host, probe.Gossip), addrs, keys)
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
	if err := engine.RemoteSwarmdr(ctx, url, nil, &answer, "agent", "query", "restart"); err != nil || answer.Error == "" {
		return err
	}
	return fmt.Errorf("swarmdr on %s: %s", url, answer.Error)
}

// warnOfGossipKeys announces the restarts that an old snapshot may need. A swarm replaces one of its three
// gossip keys every 12 hours (swarmkit manager/keymanager), so after a day none may be left.
func warnOfGossipKeys(p *recovery.Plan, now time.Time) {
	s := p.Evidence.Snapshot
	if s == nil || len(p.Evidence.Workers) == len(p.Evidence.NewWorkers) {
		return
	}
	at := s.Created
	if s.Replayed != nil && s.Replayed.Time.After(at) {
		at = s.Replayed.Time
	}
	if now.Sub(at) > 24*time.Hour {
		p.Warnings = append(p.Warnings, "the recovered state is more than a day old, so a surviving worker may have other gossip keys. "+
			"Its dockerd must then restart, with its containers. The run names that worker and the command, and keeps the services with data there held")
	}
}
