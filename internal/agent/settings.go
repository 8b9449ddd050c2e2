package agent

import (
	"context"
	"net"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/config/document"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

var _ rpc.Sharer = (*Agent)(nil)

// ConfigCopy is the file in the state directory with the configuration that the agent
// has accepted.
const ConfigCopy = host.AgentConfigCopy

// Settings implements rpc.Sharer.
func (a *Agent) Settings(caller string) (*rpc.Settings, error) {
	if !a.config().Agent.ShareSettings {
		return nil, nil
	}
	text, err := textfile.Read(a.path(ConfigCopy))
	if err != nil {
		return nil, err
	}
	signers, err := a.host().SavedSigners()
	if err != nil {
		return nil, err
	}
	settings, err := document.Share(text, signers)
	if err != nil {
		return nil, err
	}
	a.log.Info("another manager has fetched the settings", "manager", a.hostOf(caller))
	return &settings, nil
}

// ExchangeSigners implements rpc.Sharer.
func (a *Agent) ExchangeSigners(caller, signer string) (string, error) {
	if err := a.learnSigner(caller, signer); err != nil {
		return "", err
	}
	return a.host().OwnSigner()
}

func (a *Agent) learnSigner(nodeID, signer string) error {
	isNew, err := a.host().LearnSigner(signer)
	if isNew {
		a.log.Info("the signer of another manager is now trusted", "manager", a.hostOf(nodeID), "signer", signer)
		a.store.wake()
		a.kit.wake()
	}
	return err
}

// syncSigners exchanges signers once with each manager. This covers the managers that were down during
// a setup, or were set up at the same time.
func (a *Agent) syncSigners(ctx context.Context) error {
	done := map[string]bool{}
	for {
		for _, p := range a.roster.Peers() {
			if a.config().TrustManagers && !done[p.NodeID] && p.NodeID != a.name() {
				done[p.NodeID] = a.exchangeWith(ctx, p) == nil // an unreachable agent is a finding already
			}
		}
		if err := await.Sleep(ctx, time.Duration(a.config().Agent.Interval)); err != nil {
			return ctx.Err()
		}
	}
}

func (a *Agent) exchangeWith(ctx context.Context, voter rpc.Peer) error {
	own, err := a.host().OwnSigner()
	if err != nil {
		return err
	}
	signer, err := a.agents.ExchangeSigners(ctx, a.agentOfVoter(voter), own)
	if err != nil {
		return err
	}
	return a.learnSigner(voter.NodeID, signer)
}

// agentOfVoter replaces the raft port in an entry of the roster with the agent port.
func (a *Agent) agentOfVoter(voter rpc.Peer) rpc.Peer {
	_, port, _ := net.SplitHostPort(a.initial.Agent.Listen) // empty means the default port
	return rpc.PeersOf([]rpc.Member{{NodeID: voter.NodeID, Hostname: voter.Hostname, Addr: voter.Addr}}, port)[0]
}
