package recover

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// SharedHost names the host that takes the place of a further node. See NamedDaemon.Shares.
type SharedHost struct {
	// Name is the NamedDaemon.Name under which that host joins. It is empty for this host.
	Name string `json:"name,omitempty"`
}

// String names the host by its own node, because new hosts often have the same host name.
func (h SharedHost) String() string {
	if h.Name == "" {
		return "this host"
	}
	return "the host of " + h.Name
}

// sharers returns the nodes whose places a host takes besides its own.
func (p *Plan) sharers(h MappedHost) []MappedHost {
	return slices.DeleteFunc(slices.Clone(p.Mapping), func(other MappedHost) bool { return other.Shares == nil || other.Shares.Name != h.Option })
}

// NodesOn returns the IDs of all old nodes whose places a host takes, its own first.
func (p *Plan) NodesOn(h MappedHost) []string {
	ids := []string{h.NodeID}
	for _, other := range p.sharers(h) {
		ids = append(ids, other.NodeID)
	}
	return ids
}

// sharedHosts returns NodesOn for each host with several nodes.
func (p *Plan) sharedHosts() (all [][]string) {
	for _, h := range p.Mapping {
		if ids := p.NodesOn(h); h.Shares == nil && len(ids) > 1 {
			all = append(all, ids)
		}
	}
	return all
}

// planSharing plans the services on hosts that replace several nodes, and adjusts the guards, which must be set.
func (p *Plan) planSharing(model *workload.Model) {
	hosts := p.sharedHosts()
	if len(hosts) == 0 {
		return
	}
	stored := map[workload.Placed][]workload.Data{}
	for _, b := range p.Evidence.backups {
		if b.Local != nil {
			stored[b.placed()] = *b.Local
		}
	}
	p.Services.Sharing = model.Share(hosts, stored)
	for i, g := range p.Services.Guards {
		p.Services.Guards[i] = p.Services.Sharing.Adjust(g, hosts)
	}
}

// constraintChanges returns the changes for each service by its ID. hostnameOf returns the name of a host, or "".
func (p *Plan) constraintChanges(hostnameOf func(MappedHost) string) map[string]workload.ConstraintChanges {
	byName, byID := map[string]string{}, map[string]string{}
	for _, h := range p.Mapping {
		byName[h.Name] = hostnameOf(h)
		byID[h.NodeID] = hostnameOf(h)
	}
	all := map[string]workload.ConstraintChanges{}
	for id, constraints := range p.Services.Pinned {
		all[id] = workload.RenameHosts(constraints, byName)
	}
	for id, constraints := range p.Services.Sharing.Repinned {
		all[id] = maps.Collect(maps.All(all[id]))
		for text, nodeID := range constraints {
			if byID[nodeID] != "" {
				all[id][text] = "node.hostname==" + byID[nodeID]
			}
		}
	}
	return all
}

// sharedManagers returns the IDs of the old managers that get no host of their own.
func (e *Evidence) sharedManagers() (ids []string) {
	for _, peer := range e.Peers {
		if e.Replaces(peer.NodeID) && !peer.holdable(e.Contents.NodeID) {
			ids = append(ids, peer.NodeID)
		}
	}
	return ids
}

// demoteShared returns a swarm with a quorum without the votes of the managers that get no host of their own, and the
// steps that remove these votes.
func (e *Evidence) demoteShared() (Serving, []Step, error) {
	c := cleanup{Serving: *e.Serving}
	c.Nodes = slices.Clone(c.Nodes)
	for _, w := range e.NewWorkers {
		n, _ := c.node(w.NodeID)
		if n.Voter && n.Reachable {
			return Serving{}, nil, fmt.Errorf("%s is not a lost manager: %w", w.Name, ErrAlive)
		}
		if err := c.demote(n); err != nil {
			return Serving{}, nil, err
		}
		if !n.Voter { // the step that replaces it removes it
			c.remove(n.ID)
		}
	}
	return c.Serving, c.steps, nil
}

// isStale reports whether a swarm with a quorum lists a node with the manager role, but without a vote.
func (e *Evidence) isStale(nodeID string) bool {
	if e.Serving == nil {
		return false
	}
	n, _ := e.Serving.node(nodeID)
	return n.Manager && !n.Voter
}

// HasSurvivor reports whether this host still has its own log, even if a newer snapshot takes the place of that log.
func (e *Evidence) HasSurvivor() bool {
	s := e.Snapshot
	if s == nil {
		return e.DirError == ""
	}
	if !s.Here || s.Local == nil || s.Local.NodeID != e.Contents.NodeID {
		return false
	}
	return cmp.Or(cmp.Compare(e.Contents.Term, s.Local.Term), cmp.Compare(e.Contents.Index, s.Local.Index)) > 0
}

// OldNode is a node as it was before the recovery.
type OldNode struct {
	NodeID string `json:"node_id"`
	// Name is its host name, or its ID if that name is ambiguous.
	Name    string `json:"name"`
	Manager bool   `json:"manager"`
	Addr    string `json:"addr,omitempty"`
	// Services have local data on it.
	Services []string `json:"services,omitempty"`
	// HasHost means that this host or a named one takes its place.
	HasHost bool `json:"has_host"`
}

// OldNodes returns the nodes of the log, the managers first.
func (e *Evidence) OldNodes() (all []OldNode) {
	swarm, _ := decodeWorkloads(e.state) // the plan warns if the services cannot be read
	needs := workload.New(swarm).Requirements()
	count := map[string]int{}
	for _, n := range swarm.Nodes {
		count[n.Name()]++
	}
	for _, n := range swarm.Nodes {
		old := OldNode{NodeID: n.ID, Name: n.Name(), Addr: n.Addr}
		if count[old.Name] > 1 {
			old.Name = n.ID
		}
		for _, m := range e.state.Members {
			if m.NodeID == n.ID {
				old.Manager = true
				old.Addr = m.Addr
			}
		}
		if e.isStale(n.ID) {
			old.Manager = true
		}
		old.Services = e.servicesWithData(n.ID, needs[n.ID])
		old.HasHost = e.KeepsWorker(n.ID) || slices.ContainsFunc(e.mapping(), func(h MappedHost) bool { return h.NodeID == n.ID })
		all = append(all, old)
	}
	slices.SortFunc(all, func(a, b OldNode) int {
		return cmp.Or(boolToInt(b.Manager)-boolToInt(a.Manager), cmp.Compare(a.Name, b.Name))
	})
	return all
}

func (e *Evidence) servicesWithData(nodeID string, needs []workload.Requirement) (names []string) {
	for _, r := range needs {
		if r.Kind != workload.Image {
			names = append(names, r.Service)
		}
	}
	for _, b := range e.backups {
		if cmp.Or(b.MovedFrom, b.NodeID) == nodeID && b.Image == "" {
			names = append(names, b.Service)
		}
	}
	if e.services != nil {
		for _, m := range e.unsettledMoves() {
			if m.From.ID == nodeID && !m.From.Ready {
				names = append(names, m.Service)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// refuseSharing checks a node that gets no host of its own.
func (e *Evidence) refuseSharing(w Manager) error {
	hasName := func(m Manager) bool { return m.Name == w.Shares.Name && m.Shares == nil }
	switch {
	case w.NodeID == e.Contents.NodeID || e.isNamed(w.NodeID):
		return fmt.Errorf("%s is named for two hosts", w.Name)
	case w.Shares.Name != "" && !slices.ContainsFunc(slices.Concat(e.Managers, e.NewWorkers), hasName):
		return fmt.Errorf("%s shares the host of %s, which is %w", w.Name, w.Shares.Name, ErrNotSpecified)
	}
	return nil
}
