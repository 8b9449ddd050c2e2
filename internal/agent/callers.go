package agent

import (
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

var _ rpc.CallRecorder = (*Agent)(nil)

// callers are the unreachable managers whose agents still ask this one. Nothing else shows a manager at a new address.
type callers struct {
	mu     sync.Mutex
	byNode map[string]call
}

type call struct {
	ip      string
	expires time.Time
}

// RecordCall implements rpc.CallRecorder. It ignores a reachable manager, whose last call would outlive its loss.
func (a *Agent) RecordCall(nodeID, ip string) {
	r := a.Newest()
	isUnreachable := func(m health.Member) bool { return m.NodeID == nodeID && m.Reach == quorum.Unreachable.String() }
	if r == nil || !slices.ContainsFunc(r.Quorum.Managers, isUnreachable) {
		return
	}
	const checks = 3 // one call may be late
	a.callers.add(nodeID, call{ip, time.Now().Add(checks * time.Duration(a.config().Agent.Interval))})
}

func (c *callers) add(nodeID string, last call) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byNode == nil {
		c.byNode = map[string]call{}
	}
	c.byNode[nodeID] = last
}

// current returns their IP addresses by node ID.
func (c *callers) current() map[string]string {
	c.mu.Lock()
	defer c.mu.Unlock()
	ips := map[string]string{}
	for id, last := range c.byNode {
		if time.Now().Before(last.expires) {
			ips[id] = last.ip
		}
	}
	return ips
}
