package workload

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"text/template"
)

// A held service may run only on the nodes that are known to have its data. Those nodes get a
// label, and the service gets a constraint for that label. Both are part of the swarm's state,
// so a hold outlives the process that made it, and is in every backup.
const (
	// HeldLabel is the label of a held service. Its value is a Hold in JSON.
	HeldLabel = "swarmdr.held"
	// DataLabelPrefix begins the Hold.NodeLabel of each held service.
	DataLabelPrefix = "swarmdr.data."
	// DataLabelValue is the value of a Hold.NodeLabel.
	DataLabelValue = "present"
)

// Hold is what a release must know about a held service. Later versions must read it.
type Hold struct {
	NodeLabel string `json:"node_label"`
	// Missing are the nodes that did not get the label when the hold began.
	Missing []Home `json:"missing,omitempty"`
	// MaxPerNode is the service's own limit of replicas per node.
	MaxPerNode int `json:"max_replicas_per_node,omitempty"`
}

// Home is a node on which a service has kept data. The node may have left the swarm.
type Home struct {
	NodeID   string `json:"node_id"`
	Hostname string `json:"hostname"`
	// Data has the templates of the spec expanded.
	Data []Data `json:"data"`
	// Tasks is the number of the service's tasks that belong here.
	Tasks int `json:"tasks"`
	// Awaited says that the service already waits for this data, or that the node is gone.
	Awaited bool `json:"-"`
}

func (h Home) String() string { return listData(h.Data) + " on " + h.Hostname }

// Hold returns false if the service is not held.
func (s Service) Hold() (h Hold, held bool) {
	err := json.Unmarshal([]byte(s.Labels[HeldLabel]), &h)
	return h, err == nil && strings.HasPrefix(h.NodeLabel, DataLabelPrefix)
}

func (h Hold) constraint() string { return "node.labels." + h.NodeLabel + "==" + DataLabelValue }

// Guard is the plan to hold one service.
type Guard struct {
	ServiceID string `json:"service_id"`
	Service   string `json:"service"`
	Hold
	// Present are the nodes that get the label at once.
	Present []Home `json:"present,omitempty"`
	// Limit, if not 0, is the number of replicas per node while the service is held. It keeps
	// a replica whose node is away from using the volume of another replica.
	Limit int `json:"limit,omitempty"`
}

// Homes returns all nodes on which the service has kept data.
func (g Guard) Homes() []Home { return slices.Concat(g.Present, g.Missing) }

// Apply changes the labels, the constraints and the limit per node. It can be repeated.
func (g Guard) Apply(s *Service) {
	value, _ := json.Marshal(g.Hold) // it has only strings and numbers
	s.Labels = maps.Collect(maps.All(s.Labels))
	s.Labels[HeldLabel] = string(value)
	if !slices.Contains(s.Constraints, g.constraint()) {
		s.Constraints = append(slices.Clone(s.Constraints), g.constraint())
	}
	s.MaxPerNode = cmp.Or(g.Limit, g.MaxPerNode)
}

// Unpin restores the placement of a held service. It leaves the HeldLabel.
func (s *Service) Unpin() {
	if h, held := s.Hold(); held {
		s.Constraints = slices.DeleteFunc(slices.Clone(s.Constraints), func(c string) bool { return c == h.constraint() })
		s.MaxPerNode = h.MaxPerNode
	}
}

// Guards returns the services that must be held while their nodes restart: those whose data
// is missing on a node, those that could move, and those that are held already. hasData says
// whether a node is known to have the data. grows says that nodes will join or change roles.
//
// Jobs are never held, because every update of a job runs it again.
func (m *Model) Guards(hasData func(Home) bool, grows bool) []Guard {
	var all []Guard
	for _, s := range m.services {
		homes := m.homes(s)
		if s.Job || len(homes) == 0 {
			continue
		}
		g := Guard{ServiceID: s.ID, Service: s.Name, Hold: Hold{NodeLabel: DataLabelPrefix + s.ID, MaxPerNode: s.MaxPerNode}}
		old, held := s.Hold()
		if held {
			g.NodeLabel, g.MaxPerNode = old.NodeLabel, old.MaxPerNode
		}
		for _, h := range homes {
			if hasData(h) {
				g.Present = append(g.Present, h)
			} else {
				g.Missing = append(g.Missing, h)
			}
			if len(homes) > 1 && !s.Global {
				g.Limit = max(g.Limit, h.Tasks)
			}
		}
		if held || len(g.Missing) > 0 || !s.Global && (grows || m.countMatching(s) > 1) {
			all = append(all, g)
		}
	}
	return all
}

func (m *Model) countMatching(s *service) (n int) {
	for i := range m.nodes {
		if s.matches(&m.nodes[i]) {
			n++
		}
	}
	return n
}

// homes returns the nodes that have the data of a service, ordered by name.
func (m *Model) homes(s *service) []Home {
	if len(s.data) == 0 {
		return nil
	}
	byID := map[string]Home{}
	for _, t := range s.slots {
		if t.home == "" {
			continue
		}
		h := byID[t.home]
		_, exists := m.byID[t.home]
		h.NodeID, h.Hostname, h.Awaited = t.home, m.nodeName(t.home), !exists
		h.Tasks++
		for _, d := range s.data {
			if d.Source = s.expand(d.Source, t.Slot, h); !slices.Contains(h.Data, d) {
				h.Data = append(h.Data, d)
			}
		}
		byID[t.home] = h
	}
	// The tasks of a removed node are removed with it, so only the hold remembers that node.
	for _, h := range m.awaited(s) {
		h.Awaited = true
		byID[h.NodeID] = h
	}
	return slices.SortedFunc(maps.Values(byID), func(a, b Home) int {
		return cmp.Or(cmp.Compare(a.Hostname, b.Hostname), cmp.Compare(a.NodeID, b.NodeID))
	})
}

// awaited returns the homes of a held service that no node with the label has replaced.
func (m *Model) awaited(s *service) []Home {
	hold, _ := s.Hold()
	return slices.DeleteFunc(hold.Missing, func(h Home) bool {
		return slices.ContainsFunc(m.nodes, func(n node) bool {
			return n.Labels[hold.NodeLabel] != "" && (n.ID == h.NodeID || n.Hostname == h.Hostname)
		})
	})
}

// expand fills in the placeholders that Docker allows in a mount, except those that differ
// for each task. It returns a source that it cannot expand as it is.
func (s *service) expand(source string, slot int, h Home) string {
	if !strings.Contains(source, "{{") {
		return source
	}
	task := map[string]any{"Slot": h.NodeID}
	if slot > 0 {
		task["Slot"] = strconv.Itoa(slot)
	}
	var b strings.Builder
	t, err := template.New("").Option("missingkey=error").Parse(source)
	if err != nil || t.Execute(&b, map[string]map[string]any{
		"Service": {"ID": s.ID, "Name": s.Name, "Labels": s.Labels}, "Node": {"ID": h.NodeID, "Hostname": h.Hostname}, "Task": task,
	}) != nil {
		return source
	}
	return b.String()
}

// describeHold returns the text and the remedy of the risk IsHeld.
func (m *Model) describeHold(s *service) (text, remedy string) {
	awaited := m.awaited(s)
	if len(awaited) == 0 {
		return "It may run only on the nodes that have its data.", "When its tasks run, release it with `swarmdr services release " + s.Name + "`."
	}
	var missing []string
	on := ""
	for _, h := range awaited {
		missing = append(missing, h.String())
		if !slices.ContainsFunc(m.nodes, func(n node) bool { return n.ID == h.NodeID || n.Hostname == h.Hostname }) {
			on = " --on NODE"
		}
	}
	return "It waits for its data: " + strings.Join(missing[:min(len(missing), 5)], "; ") + ".",
		fmt.Sprintf("Copy the data to the node, then run `swarmdr services release %s%s`.", s.Name, on)
}

// Held describes a service that is held.
type Held struct {
	ID, Name string
	Hold
	// Awaited are the homes that still lack the label.
	Awaited []Home
	// Text and Remedy are those of the risk IsHeld.
	Text, Remedy string
}

// Held returns the services that are held, ordered by name.
func (m *Model) Held() []Held {
	var all []Held
	for _, s := range m.services {
		if hold, held := s.Hold(); held {
			text, remedy := m.describeHold(s)
			all = append(all, Held{s.ID, s.Name, hold, m.awaited(s), text, remedy})
		}
	}
	return all
}
