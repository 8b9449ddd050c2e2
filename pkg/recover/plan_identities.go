package recover

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
)

// Identity records whether a host that rejoins the swarm keeps its node ID.
type Identity struct {
	Name string `json:"name"`
	// NodeID, RaftID and Addr are those from before the recovery. The last two may be unknown.
	NodeID string `json:"node_id"`
	RaftID uint64 `json:"raft_id,omitempty,string"`
	Addr   string `json:"addr,omitempty"`
	// IsOldNode means that the host's dockerd or swarm directory still has NodeID.
	IsOldNode bool `json:"is_old_node,omitempty"`
	Keeps     bool `json:"keeps"`
	// Why is the reason for a new ID.
	Why string `json:"why,omitempty"`
	// Rewritten are the services whose constraints the run changes to the new ID. Manual are
	// those that it leaves to the operator.
	Rewritten []string `json:"rewritten,omitempty"`
	Manual    []string `json:"manual,omitempty"`
}

// planIdentities decides the node ID of each manager that rejoins a recovered swarm. Its address must
// be set.
func (p *Plan) planIdentities(o PlanOptions) {
	e := &p.Evidence
	for _, m := range e.Managers {
		peer, known := find.First(e.Peers, func(peer Peer) bool { return peer.NodeID == m.NodeID })
		if !known {
			continue
		}
		id := Identity{Name: m.Name, NodeID: m.NodeID, Addr: peer.Addr, IsOldNode: m.Status.NodeID == m.NodeID}
		if e.Rewind != nil && slices.ContainsFunc(e.Rewind.Lost, func(o ObjectRef) bool { return o.ID == m.NodeID }) {
			id.Why = fmt.Sprintf("it joined the swarm after index %d", e.Rewind.Index)
		}
		p.addIdentity(id, m.Addr, o)
	}
	for i, f := range p.Fences {
		if p.keeps(f.NodeID) {
			p.Fences[i].Return = e.describeReturn(f, true)
		}
	}
}

// planBrokenIdentity decides the node ID of a manager that rejoins a swarm with a quorum.
func (p *Plan) planBrokenIdentity(b Broken, o PlanOptions) {
	e := &p.Evidence
	n, listed := e.Serving.node(b.NodeID)
	m, _ := find.First(e.Managers, func(m Manager) bool { return m.Name == b.Hostname })
	id := Identity{Name: b.Hostname, NodeID: b.NodeID, Addr: n.Addr, IsOldNode: (b.Here && e.Contents.NodeID == b.NodeID) || m.Status.NodeID == b.NodeID}
	switch {
	case !listed:
		id.Why = "its node was removed from the swarm"
	case slices.ContainsFunc(e.Serving.Nodes, n.isVoteOf) && b.Addr != n.Addr:
		id.Why = "another host may have its certificate"
	case e.DirError != "":
		id.Why = "this host has no log with the CA key (a plan on a healthy manager can keep the ID)"
	}
	p.addIdentity(id, b.Addr, o)
	if b.Here && p.keeps(b.NodeID) && (slices.Contains(o.Replace, b.Hostname) || slices.Contains(o.Replace, b.NodeID)) {
		p.replaced = e.Contents.RaftID
	}
}

// addIdentity completes the decision for a manager that joins at addr. Two hosts must never have
// one ID, so the host must be the old node or take over its address.
func (p *Plan) addIdentity(id Identity, addr string, o PlanOptions) {
	e := &p.Evidence
	switch {
	case slices.Contains(o.NewID, id.Name) || slices.Contains(o.NewID, id.NodeID):
		id.Why = "as requested"
		p.NewIDs = append(p.NewIDs, id.NodeID)
	case id.Why != "":
	case p.JoinFault != "":
		id.Why = "it joins as a worker"
	case !e.writesCertificates:
		id.Why = "the Docker client cannot write certificates"
	case !e.canSign():
		id.Why = "the swarm's CA is external"
	case !id.IsOldNode && (addr == "" || addr != id.Addr):
		id.Why = fmt.Sprintf("it does not join at %s, so the old host could return with the same ID", cmp.Or(id.Addr, "a known old address"))
	default:
		member, _ := find.First(e.state.Members, func(m raftlog.Member) bool { return m.NodeID == id.NodeID })
		id.Keeps = true
		id.RaftID = member.RaftID
	}
	p.Identities = append(p.Identities, id)
}

// canSign reports whether the swarm signs its certificates with a key that is in the log.
func (e *Evidence) canSign() bool {
	if e.state == nil {
		return false
	}
	cluster, err := e.state.Cluster()
	return err == nil && signsItself(cluster)
}

func signsItself(cluster *api.Cluster) bool {
	return nodedir.HasCAKey(&cluster.RootCA) && len(cluster.Spec.CAConfig.ExternalCAs) == 0
}

// planSuccessors lists the removed nodes whose hosts are in the swarm under another ID.
func (p *Plan) planSuccessors() {
	for _, n := range p.Evidence.Serving.Nodes {
		if to := p.successorOf(n.ID); to != "" {
			p.Identities = append(p.Identities, Identity{Name: n.Hostname, NodeID: n.ID, Why: "it has already joined as node " + to})
		}
	}
}

// refuseUnknownNewID refuses a name in PlanOptions.NewID that the plan does not join.
func (p *Plan) refuseUnknownNewID(o PlanOptions) error {
	for _, name := range o.NewID {
		isNewHost := !p.serves() && slices.ContainsFunc(p.Evidence.Managers, func(m Manager) bool { return m.Name == name })
		if !isNewHost && !slices.ContainsFunc(p.Identities, func(id Identity) bool { return id.Name == name || id.NodeID == name }) {
			return fmt.Errorf("new node ID for %s: this plan does not rejoin a manager of that name", name)
		}
	}
	return nil
}

// planConstraints lists the services whose constraints name an ID that is not kept.
func (p *Plan) planConstraints() {
	for i := range p.Identities {
		id := &p.Identities[i]
		if id.Keeps || p.Services == nil {
			continue
		}
		for _, s := range p.Evidence.services.NamingNode(id.NodeID) {
			if p.mayRewrite(s) {
				id.Rewritten = append(id.Rewritten, s.Name)
			} else {
				id.Manual = append(id.Manual, s.Name)
			}
		}
	}
}

// mayRewrite reports whether the run may change the constraints of a service. An update runs a
// job or a finished service again. A host that has rejoined by other means may have a new disk, so a service with data
// must be held first.
func (p *Plan) mayRewrite(s workload.Service) bool {
	held := slices.ContainsFunc(p.guards(), func(g workload.Guard) bool { return g.ServiceID == s.ID })
	wasRunning := p.Services != nil && p.Services.Running[s.ID] > 0 // a task may also complete because its dockerd stops
	if s.Job || (s.Finished && !held && !wasRunning) {
		return false
	}
	isScaledToZero := !s.Global && s.Replicas == 0
	return p.Situation != StaleNodes || held || len(s.LocalData()) == 0 || isScaledToZero
}

// identity is zero for a new host, and in the journals of releases that kept no IDs.
func (p *Plan) identity(nodeID string) Identity {
	id, _ := find.First(p.Identities, func(id Identity) bool { return id.NodeID == nodeID })
	return id
}

func (p *Plan) keeps(nodeID string) bool { return p.identity(nodeID).Keeps }
