package workload

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/constraint"

	"github.com/swarmdr/swarmdr/internal/rules/successor"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// Model answers questions about one state of a swarm. It may be used concurrently.
type Model struct {
	nodes    []node
	byID     map[string]int   // index in nodes
	entries  []successor.Node // in the order of nodes
	services []*service       // by name
	included []*service       // see Service.IsIncluded
	policy   Policy
	lineage  Lineage
	read     time.Time
	// recorded has the settings of the newest backups, by Subject.String. See WithRecorded.
	recorded map[string]*Recorded
	// left is the argument of WithLeftData.
	left map[string]LeftData
	// These are set by ForRecovery.
	isForRecovery bool
	recordedHomes map[string][]Home
}

// node is a Node, also in the form that swarmkit's constraints take.
type node struct {
	Node
	object *api.Node
}

func newNode(n Node) node {
	role := api.NodeRoleWorker
	if n.Manager {
		role = api.NodeRoleManager
	}
	return node{n, &api.Node{
		ID: n.ID, Role: role, Status: api.NodeStatus{Addr: n.Addr},
		Spec: api.NodeSpec{Annotations: api.Annotations{Labels: n.Labels}},
		Description: &api.NodeDescription{
			Hostname: n.Hostname, Engine: &api.EngineDescription{Labels: n.EngineLabels},
			Platform: &api.Platform{OS: n.Platform.OS, Architecture: n.Platform.Arch},
		},
	}}
}

// takesTasks reports whether the scheduler assigns new tasks to the node.
func (n *node) takesTasks() bool { return n.Ready && n.Availability == Active }

type service struct {
	Service
	constraints []constraint.Constraint
	data        []Data
	slots       []slot
	tasks       []*Task  // the newest first
	lastError   string   // of the newest task that has one
	stoppedOn   []string // IDs of the nodes of a global service's tasks that have run and ended
	// lastStart has the creation of the newest task that has started on each node, by its ID.
	lastStart map[string]time.Time
	// abandoned are the tasks with data that Swarm has given up while they ran, and has not replaced.
	abandoned []*Task
	// finishedOn are the IDs of the nodes on which a Finished service has run last.
	finishedOn []string
}

// slot is a task that should be running, with the history of its slot.
type slot struct {
	*Task
	// home is the ID of the node that has the slot's data: where a task last started, or else
	// where this one is assigned. earlier are other nodes on which the slot has run.
	home    string
	earlier []string
}

// New indexes a swarm. The model shares the maps and slices of s, and does not change them.
func New(s Swarm) *Model {
	m := &Model{byID: make(map[string]int, len(s.Nodes)), policy: s.Policy, lineage: s.Lineage, read: s.Read}
	for i, n := range slices.SortedFunc(slices.Values(s.Nodes), func(a, b Node) int {
		return cmp.Or(cmp.Compare(a.Name(), b.Name()), cmp.Compare(a.ID, b.ID))
	}) {
		m.nodes, m.byID[n.ID] = append(m.nodes, newNode(n)), i
		m.entries = append(m.entries, n.entry())
	}
	tasks := map[string][]*Task{}
	for i := range s.Tasks {
		t := &s.Tasks[i]
		tasks[t.ServiceID] = append(tasks[t.ServiceID], t)
	}
	for _, spec := range s.Services {
		m.services = append(m.services, newService(s.Policy.withChosenShares(spec), tasks[spec.ID]))
	}
	m.included = includedServices(s.Policy.Include)
	slices.SortFunc(m.services, func(a, b *service) int { return cmp.Compare(a.Name, b.Name) })
	return m
}

func newService(spec Service, tasks []*Task) *service {
	s := &service{Service: spec, tasks: tasks, data: spec.LocalData(), constraints: parseConstraints(spec.Constraints)}
	slices.SortFunc(tasks, func(a, b *Task) int { return cmp.Or(b.Created.Compare(a.Created), cmp.Compare(a.ID, b.ID)) })
	ranOn := map[int][]string{} // by slot, the newest first
	hasNewer := map[int]bool{}
	isReplicatedWithData := len(s.data) > 0 && !s.Global && !s.Job
	for _, t := range tasks {
		if isReplicatedWithData && !hasNewer[t.Slot] && t.MissedShutdown() {
			s.abandoned = append(s.abandoned, t)
		}
		hasNewer[t.Slot] = true
		if !t.wasStoppedByConstraint() {
			s.lastError = cmp.Or(s.lastError, t.Error)
		}
		hasWritten := len(s.data) > 0 && t.started() && !spec.isStrayOfRestore(t)
		if hasWritten && !s.Global && !slices.Contains(ranOn[t.Slot], t.NodeID) {
			ranOn[t.Slot] = append(ranOn[t.Slot], t.NodeID)
			if s.lastStart == nil {
				s.lastStart = map[string]time.Time{}
			}
			if s.lastStart[t.NodeID].IsZero() {
				s.lastStart[t.NodeID] = t.Created
			}
		}
	}
	for _, t := range tasks {
		nodes := ranOn[t.Slot]
		switch {
		case !t.wanted():
			if s.Global && t.started() {
				s.stoppedOn = append(s.stoppedOn, t.NodeID)
			}
		case len(nodes) == 0:
			s.slots = append(s.slots, slot{Task: t, home: t.NodeID})
		default:
			s.slots = append(s.slots, slot{t, nodes[0], nodes[1:]})
		}
	}
	s.abandoned = s.abandoned[:min(len(s.abandoned), max(s.Replicas-len(s.slots), 0))]
	s.finishedOn = s.findFinished(tasks)
	s.Finished = len(s.finishedOn) > 0
	return s
}

func parseConstraints(texts []string) []constraint.Constraint {
	parsed, _ := constraint.Parse(texts) // the API refuses invalid constraints, and the scheduler would ignore them
	return parsed
}

// NodeIDs returns the IDs of all nodes.
func (m *Model) NodeIDs() []string { return slices.Sorted(maps.Keys(m.byID)) }

// nodeName falls back to the ID for a node that is no longer in the swarm.
func (m *Model) nodeName(id string) string {
	if i, ok := m.byID[id]; ok {
		return m.nodes[i].Name()
	}
	return id
}

func (m *Model) nodeNames(ids map[string]bool) []string {
	names := []string{}
	for id := range ids {
		if id != "" {
			names = append(names, m.nodeName(id))
		}
	}
	slices.Sort(names)
	return names
}

// matches reports whether the service's constraints and platforms allow the node.
func (s *service) matches(n *node) bool {
	return constraint.NodeMatches(s.constraints, n.object) &&
		(len(s.Platforms) == 0 || slices.ContainsFunc(s.Platforms, n.Platform.runs))
}

// runs compares as PlatformFilter in swarmkit's manager/scheduler/filter.go does.
func (p Platform) runs(image Platform) bool {
	return (image.OS == "" || image.OS == p.OS) && (image.Arch == "" || goArch(image.Arch) == goArch(p.Arch))
}

func goArch(arch string) string {
	switch arch {
	case "x86_64":
		return "amd64"
	case "aarch64":
		return "arm64"
	}
	return arch
}

// list joins names, and names at most five.
func list(names []string) string { return words.ListSome(names, 5) }

func listData(data []Data) string {
	var names []string
	for _, d := range data {
		names = append(names, d.String())
	}
	return list(names)
}
