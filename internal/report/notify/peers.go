package notify

import (
	"slices"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// peers is what the other agents know of one problem.
type peers []peer

type peer struct {
	health.Alert
	nodeID string
}

func peersOn(r *health.Report, key string) (all peers) {
	for _, m := range r.Quorum.Managers {
		if m.Self || m.Local == nil {
			continue
		}
		if alert, knows := m.Local.Alerts[key]; knows {
			all = append(all, peer{alert, m.NodeID})
		}
	}
	return all
}

func (p peers) areActive() bool {
	return slices.ContainsFunc(p, func(one peer) bool { return one.Active })
}

func (p peers) sender() (peer, bool) { return find.First(p, func(one peer) bool { return one.Sent }) }

// told returns the aspects that a recipient has got from any of them.
func (p peers) told() (aspects []string) {
	for _, one := range p {
		aspects = append(aspects, one.Told...)
	}
	return aspects
}

// comesBefore puts an agent that can send first, then the one that has sent the last message, and then the lower node ID.
func (p peer) comesBefore(other peer) bool {
	if p.IsHindered != other.IsHindered {
		return other.IsHindered
	}
	if isSender := p.Sent || p.IsQueued; isSender != other.Sent {
		return isSender
	}
	return p.nodeID < other.nodeID
}

func ownNodeID(r *health.Report) string {
	self, _ := find.First(r.Quorum.Managers, func(m health.Member) bool { return m.Self })
	return self.NodeID
}

// hasPeer reports whether the agent of a manager answers. An empty ID stands for any other manager.
func hasPeer(r *health.Report, nodeID string) bool {
	return slices.ContainsFunc(r.Quorum.Managers, func(m health.Member) bool {
		return !m.Self && m.Local != nil && (nodeID == "" || m.NodeID == nodeID)
	})
}
