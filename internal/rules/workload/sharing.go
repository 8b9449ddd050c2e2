package workload

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/moby/swarmkit/v2/manager/constraint"

	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// Sharing is what happens to the services if several nodes are recovered on one host.
type Sharing struct {
	// Conflicts has a text for each thing that cannot share a host, with what happens and how to go on.
	Conflicts []string `json:"conflicts,omitempty"`
	// Repinned has the constraints that the shared host would not meet, by service ID. Each maps to the ID of the node whose
	// host the service is pinned to in its place.
	Repinned map[string]map[string]string `json:"repinned,omitempty"`
	// LeftOut is the data that stays in its backups, and for which its service waits. Dropped is the data of global
	// services, which need only one copy on a host.
	LeftOut []Placed `json:"left_out,omitempty"`
	Dropped []Placed `json:"dropped,omitempty"`
}

// Placed stands for the data of a service on a node.
type Placed struct {
	Service string `json:"service"`
	NodeID  string `json:"node_id"`
}

// Omits reports whether the shared host does not get the data of a service from a node.
func (s Sharing) Omits(service, nodeID string) bool {
	return slices.Contains(s.LeftOut, Placed{service, nodeID}) || slices.Contains(s.Dropped, Placed{service, nodeID})
}

// Share plans the recovery of several nodes on one host. hosts has the node IDs for each shared host. The first
// node of a host determines its role, and wins each conflict. stored has the data in the backups, except data on
// shared file systems.
func (m *Model) Share(hosts [][]string, stored map[Placed][]Data) Sharing {
	p := &sharingPlan{m: m, stored: stored, hostOf: map[string]*sharedHost{}}
	p.Repinned = map[string]map[string]string{}
	var all []*sharedHost
	for _, ids := range hosts {
		if h := p.newSharedHost(ids); h != nil {
			all = append(all, h)
		}
	}
	for _, s := range m.services {
		p.checkConstraints(s)
	}
	for _, h := range all {
		p.divideData(h)
		p.checkTasks(h)
	}
	return p.Sharing
}

type sharingPlan struct {
	Sharing
	m      *Model
	stored map[Placed][]Data
	hostOf map[string]*sharedHost // by node ID
}

type sharedHost struct {
	nodes []*node
	// merged has the role of the first node, and the labels of all.
	merged node
}

func (p *sharingPlan) conflict(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(p.Conflicts, text) {
		p.Conflicts = append(p.Conflicts, text)
	}
}

// newSharedHost returns nil if the swarm has none of the nodes.
func (p *sharingPlan) newSharedHost(ids []string) *sharedHost {
	h := &sharedHost{}
	labels, owners := map[string]string{}, map[string]string{}
	for _, id := range ids {
		i, exists := p.m.byID[id]
		if !exists {
			continue
		}
		n := &p.m.nodes[i]
		h.nodes = append(h.nodes, n)
		p.hostOf[id] = h
		for _, key := range slices.Sorted(maps.Keys(n.Labels)) {
			if owners[key] == "" {
				labels[key], owners[key] = n.Labels[key], n.Name()
			} else if labels[key] != n.Labels[key] {
				p.conflict("%s and %s have different values for the label %s. Their host gets the value of %[1]s. To keep both, give %[2]s its own host.", owners[key], n.Name(), key)
			}
		}
	}
	if len(h.nodes) == 0 {
		return nil
	}
	first := h.nodes[0].Node
	first.Labels = labels
	h.merged = newNode(first)
	return h
}

// unmet returns the constraints of a service that a node has met, and that its host will not.
func (p *sharingPlan) unmet(s *service, nodeID string) (all []string) {
	h := p.hostOf[nodeID]
	if h == nil {
		return nil
	}
	own := s.Service
	own.Unpin()
	for _, text := range own.Constraints {
		parsed := parseConstraints([]string{text})
		fails := func(n *node) bool { return !constraint.NodeMatches(parsed, n.object) }
		key := strings.ToLower(strings.TrimSpace(text))
		switch {
		case strings.HasPrefix(key, "node.role"), strings.HasPrefix(key, "node.labels."):
			if fails(&h.merged) {
				all = append(all, text)
			}
		case strings.HasPrefix(key, "node.id"), strings.HasPrefix(key, "node.hostname"): // these follow the node to its host
			if strings.Contains(text, "!=") && slices.ContainsFunc(h.nodes, fails) {
				all = append(all, text)
			}
		}
	}
	return all
}

// checkConstraints pins a service to a shared host if it could otherwise run nowhere, or not where its data is.
func (p *sharingPlan) checkConstraints(s *service) {
	homes := p.m.homes(s)
	var needed []string
	for _, home := range homes {
		needed = append(needed, home.NodeID)
	}
	if len(homes) == 0 {
		for i := range p.m.nodes {
			if s.matches(&p.m.nodes[i]) {
				needed = append(needed, p.m.nodes[i].ID)
			}
		}
	}
	barred := slices.DeleteFunc(slices.Clone(needed), func(id string) bool { return len(p.unmet(s, id)) == 0 })
	if len(barred) == 0 || (len(homes) == 0 && len(barred) < len(needed)) {
		return
	}
	isElsewhere := func(id string) bool { return p.hostOf[id] != p.hostOf[barred[0]] }
	if len(homes) == 0 || !slices.ContainsFunc(needed, isElsewhere) {
		p.Repinned[s.ID] = map[string]string{}
		for _, text := range p.unmet(s, barred[0]) {
			p.Repinned[s.ID][text] = barred[0]
		}
		return
	}
	for _, id := range barred {
		p.leaveOut(s.Name, id, fmt.Sprintf("the host of %s will not meet its constraint %s", p.m.nodeName(id), p.unmet(s, id)[0]))
	}
}

// leaveOut records that the data of a service on a node is not restored. reason is a clause that follows "because".
func (p *sharingPlan) leaveOut(name, nodeID, reason string) {
	if p.Omits(name, nodeID) {
		return
	}
	node := p.m.nodeName(nodeID)
	subject := ParseSubject(name).Describe()
	if s := p.m.service(name); s != nil && s.Global && p.hasOtherHome(s, nodeID) {
		p.Dropped = append(p.Dropped, Placed{name, nodeID})
		p.conflict("The data of %s on %s stays in its backup, because %s. To restore it, give %[2]s its own host.", subject, node, reason)
		return
	}
	p.LeftOut = append(p.LeftOut, Placed{name, nodeID})
	p.conflict("The data of %s on %s is not restored, because %s. No task starts in its place. Give %[2]s its own host, "+
		"or add a node later and run `swarmdr volume restore %[4]s --from %[2]s --on NODE --kit FILE`.", subject, node, reason, name)
}

func (p *sharingPlan) hasOtherHome(s *service, nodeID string) bool {
	return slices.ContainsFunc(p.m.homes(s), func(h Home) bool {
		isOnSameHost := p.hostOf[h.NodeID] == p.hostOf[nodeID]
		return h.NodeID != nodeID && !p.Omits(s.Name, h.NodeID) && (!isOnSameHost || len(p.unmet(s, h.NodeID)) == 0)
	})
}

// use is one volume or path of a service on a node.
type use struct {
	Placed
	Data
	isWritten, isStored bool
	// place has no node, because all uses are compared on their common host.
	place Place
}

func (p *sharingPlan) usesOn(nodeID string) (all []use) {
	for _, s := range slices.Concat(p.m.services, p.m.included) {
		placed := Placed{s.Name, nodeID}
		data := p.stored[placed]
		for _, home := range p.m.homes(s) {
			if home.NodeID == nodeID {
				data = home.Data
			}
		}
		for _, d := range data {
			if !s.Global && p.m.ShareOf(s.Service, d) != "" { // the nodes had the same files
				continue
			}
			isWritten := slices.ContainsFunc(s.MountsOf(d), func(m Mount) bool { return !m.ReadOnly })
			all = append(all, use{placed, d, isWritten, slices.Contains(p.stored[placed], d), p.m.PlaceOf(s.Name, "", d)})
		}
	}
	return all
}

// divideData gives each volume and path of a host to the first node that has it.
func (p *sharingPlan) divideData(h *sharedHost) {
	var taken []use
	for _, n := range h.nodes {
		uses := p.usesOn(n.ID)
		for _, u := range uses {
			for _, earlier := range taken {
				p.checkPair(earlier, u)
			}
		}
		p.leaveOutSharers(uses)
		taken = append(taken, slices.DeleteFunc(uses, func(u use) bool { return p.Omits(u.Service, u.NodeID) })...)
	}
}

func (p *sharingPlan) checkPair(earlier, u use) {
	s := p.m.service(u.Service)
	first := p.m.nodeName(earlier.NodeID)
	switch {
	case s.Global && earlier.Service == u.Service:
		p.leaveOut(u.Service, u.NodeID, "a global service has one task on a host, which gets the data of "+first)
	case !u.place.Overlaps(earlier.place):
	case u.Kind == Bind && !u.isStored && !earlier.isStored: // the operator supplies it, or mounts it
	case !u.isWritten && !earlier.isWritten:
		p.conflict("Services on %s and on %s read the %s. Their host gets the newest copy.", first, p.m.nodeName(u.NodeID), u.Data)
	default:
		reason := fmt.Sprintf("its %s would collide with the %s of %s from %s", u.Data, earlier.Data, ParseSubject(earlier.Service).Describe(), first)
		p.leaveOut(u.Service, u.NodeID, reason)
	}
}

// leaveOutSharers keeps together the services that have shared data on their node.
func (p *sharingPlan) leaveOutSharers(uses []use) {
	for before := -1; before != len(p.LeftOut); {
		before = len(p.LeftOut)
		for _, lost := range uses {
			for _, u := range uses {
				if slices.Contains(p.LeftOut, lost.Placed) && u.place.Overlaps(lost.place) {
					p.leaveOut(u.Service, u.NodeID, fmt.Sprintf("it shares its %s with %s", u.Data, ParseSubject(lost.Service).Describe()))
				}
			}
		}
	}
}

// checkTasks names the tasks that the scheduler will not put on one host.
func (p *sharingPlan) checkTasks(h *sharedHost) {
	var names []string
	for _, n := range h.nodes {
		names = append(names, n.Name())
	}
	nodes := words.List(names)
	publishers := map[string]string{}
	for _, s := range p.m.services {
		tasks := 0
		for _, t := range s.slots {
			if p.hostOf[t.NodeID] == h && !p.Omits(s.Name, t.home) {
				tasks++
			}
		}
		if tasks == 0 || s.Job {
			continue
		}
		limit := s.MaxPerNode
		why := "its limit of replicas per node"
		if len(s.HostPorts) > 0 {
			limit, why = 1, "its port "+s.HostPorts[0]
		}
		if !s.Global && limit > 0 && tasks > limit {
			p.conflict("Service %s has %d tasks on %s, but %s allows %d on their host. The others wait for another node. To do without them, "+
				"run `docker service scale %[1]s=%[6]d` after the recovery.", s.Name, tasks, nodes, why, limit, s.Replicas-tasks+limit)
		}
		for _, port := range s.HostPorts {
			if other := publishers[port]; other != "" {
				p.conflict("Services %s and %s both publish the port %s on the host of %s, so only one of them starts there. "+
					"Use another host for one, or run `docker service scale SERVICE=0` for the less important one after the recovery.", other, s.Name, port, nodes)
			}
			publishers[port] = s.Name
		}
	}
}

// Adjust changes a guard for the shared hosts. hosts has the node IDs for each of them.
func (s Sharing) Adjust(g Guard, hosts [][]string) Guard {
	g.Missing = slices.DeleteFunc(slices.Clone(g.Missing), func(h Home) bool { return slices.Contains(s.Dropped, Placed{g.Service, h.NodeID}) })
	for _, ids := range hosts {
		tasks := 0
		for _, h := range g.Homes() {
			if slices.Contains(ids, h.NodeID) && !s.Omits(g.Service, h.NodeID) {
				tasks += h.Tasks
			}
		}
		if g.Limit > 0 {
			g.Limit = max(g.Limit, tasks)
		}
	}
	return g
}
