package workload

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"text/template"
)

// homes returns the nodes that have the data of a service, ordered by name.
func (m *Model) homes(s *service) []Home {
	if len(s.data) == 0 {
		return nil
	}
	byID := map[string]Home{}
	isListed := map[dataOnNode]bool{}
	add := func(id string, slot int) { addHome(byID, isListed, m.homeOn(s, id, slot)) }
	awaited := m.awaited(s)
	for _, t := range s.slots {
		id := m.successor(t.home)
		if id != t.home && slices.ContainsFunc(awaited, func(h Home) bool { return h.NodeID == t.home }) {
			id = t.home // a restore keeps its home until it has finished
		}
		if id != "" {
			add(id, t.Slot)
		}
	}
	for _, t := range s.abandoned { // the restart policy allows no other task
		if i, ok := m.byID[t.NodeID]; ok && !m.nodes[i].Ready {
			add(t.NodeID, t.Slot)
		}
	}
	for _, n := range m.idleHomes(s) {
		if _, ok := byID[n.ID]; !ok {
			add(n.ID, 0)
		}
	}
	for _, h := range m.missingHomes(s, byID) {
		addHome(byID, isListed, h)
	}
	// The swarm deletes old tasks, and then only the hold remembers a node that was removed.
	for _, h := range awaited {
		_, exists := m.byID[h.NodeID]
		h.Awaited = !h.Stopped || !exists
		h.Stopped = false
		byID[h.NodeID] = h
	}
	return slices.SortedFunc(maps.Values(byID), func(a, b Home) int {
		return cmp.Or(cmp.Compare(a.Hostname, b.Hostname), cmp.Compare(a.NodeID, b.NodeID))
	})
}

func (m *Model) homeOn(s *service, nodeID string, slot int) Home {
	_, exists := m.byID[nodeID]
	h := Home{NodeID: nodeID, Hostname: m.nodeName(nodeID), Tasks: 1, Awaited: !exists}
	expand := m.expander(s)
	for _, d := range s.data {
		if d.Source = expand(d.Source, slot, nodeID); !slices.Contains(h.Data, d) {
			h.Data = append(h.Data, d)
		}
	}
	return h
}

type dataOnNode struct {
	Data
	nodeID string
}

// addHome merges two homes on one node. isListed has the data in byID, because a node may have a volume for each of many tasks.
func addHome(byID map[string]Home, isListed map[dataOnNode]bool, more Home) {
	h, exists := byID[more.NodeID]
	if exists {
		h.Tasks += more.Tasks
	} else {
		h = more
	}
	for _, d := range more.Data {
		key := dataOnNode{d, more.NodeID}
		if exists && !isListed[key] {
			h.Data = append(h.Data, d)
		}
		isListed[key] = true
	}
	byID[more.NodeID] = h
}

// idleHomes returns nodes that have data of a service, although no task may be meant for them:
// those with the label of its hold, and those that ran a global service until they went down.
func (m *Model) idleHomes(s *service) []*node {
	var all []*node
	if hold, held := s.Hold(); held {
		all = m.labeled(hold)
	}
	for _, id := range s.stoppedOn {
		if i, ok := m.byID[id]; ok && s.awaitsReturnOf(&m.nodes[i]) && !m.runsOnRejoined(s, &m.nodes[i]) {
			all = append(all, &m.nodes[i])
		}
	}
	return all
}

// awaitsReturnOf reports whether a node is down, and may run the service when it is back.
func (s *service) awaitsReturnOf(n *node) bool {
	return !n.Ready && n.Availability != Drain && s.matches(n)
}

func (m *Model) labeled(h Hold) (nodes []*node) {
	for i := range m.nodes {
		if m.nodes[i].Labels[h.NodeLabel] == DataLabelValue {
			nodes = append(nodes, &m.nodes[i])
		}
	}
	return nodes
}

// awaited returns the homes of a held service that no node with the label has replaced.
func (m *Model) awaited(s *service) []Home {
	hold, held := s.Hold()
	if !held || len(hold.Missing) == 0 {
		return nil
	}
	// A host name counts only for a node that is gone or down, because hosts may share a name.
	ids, names := map[string]bool{}, map[string]bool{}
	for _, n := range m.labeled(hold) {
		ids[n.ID], names[n.Hostname] = true, true
	}
	return slices.DeleteFunc(hold.Missing, func(h Home) bool {
		i, exists := m.byID[h.NodeID]
		isGoneOrDown := !exists || !m.nodes[i].Ready
		isReplaced := ids[h.NodeID] || (names[h.Hostname] && isGoneOrDown)
		return !hold.IsRestoring(h.NodeID) && isReplaced
	})
}

// expander returns a function that fills in the placeholders that Docker allows in a mount
// (swarmkit template/context.go). It returns a source that it cannot expand as it is.
func (m *Model) expander(s *service) func(source string, slot int, nodeID string) string {
	templates := map[string]*template.Template{}
	for _, d := range s.data {
		if strings.Contains(d.Source, "{{") {
			templates[d.Source], _ = template.New("").Option("missingkey=error").Parse(d.Source) // nil after an error
		}
	}
	service := map[string]any{"ID": s.ID, "Name": s.Name, "Labels": s.Labels}
	return func(source string, slot int, nodeID string) string {
		if templates[source] == nil {
			return source
		}
		node := map[string]any{"ID": nodeID}
		task := map[string]any{}
		if i, ok := m.byID[nodeID]; ok {
			n := &m.nodes[i]
			node["Hostname"], node["Platform"] = n.Hostname, n.object.Description.Platform
		}
		if s.Global {
			task["Slot"] = nodeID
		} else if slot > 0 {
			task["Slot"] = strconv.Itoa(slot)
		} else if slot == anySlot {
			task["Slot"] = AnySlot
		}
		var b strings.Builder
		if templates[source].Execute(&b, map[string]map[string]any{"Service": service, "Node": node, "Task": task}) != nil {
			return source
		}
		return b.String()
	}
}
