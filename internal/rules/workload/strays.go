package workload

import (
	"slices"
	"time"

	"github.com/moby/swarmkit/v2/manager/constraint"

	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

const (
	// A new service often fails on several nodes until its database is up. Tasks that fail within failedStart leave no data.
	failedStart = time.Minute
	// Swarm creates the first tasks within firstTaskDelay after their service.
	firstTaskDelay = 2 * time.Second
)

// Strays returns the moves of the service with this name that have led away from its data, and not back to it.
func (m *Model) Strays(service string) []Move {
	if s := m.service(service); s != nil && len(m.tied(s)) > 0 {
		return m.strays(s)
	}
	return nil
}

func (m *Model) strays(s *service) []Move {
	return slices.DeleteFunc(m.movesOf(s), func(move Move) bool {
		return !slices.ContainsFunc(s.slots, func(t slot) bool { return t.home == move.NodeID && m.origin(s, t) == move.From.ID })
	})
}

// LeftData names the host on which a service has left its data. It is zero if the service has its data.
type LeftData struct {
	Hostname string
	// Remedy is the text of Model.ReturnSteps.
	Remedy string
	// HasExited means that it has left its data unserved, although its last task has completed.
	HasExited bool
}

// WithLeftData returns a model whose Needs ignore the moves in the tasks of these services. The backups know better, because
// the first task of a service that was deployed again may have had an empty volume.
func (m *Model) WithLeftData(byService map[string]LeftData) *Model {
	with := *m
	with.left = byService
	return &with
}

func (m *Model) leftBehind(s *service) LeftData {
	left, isKnown := m.left[s.Name]
	if moves := m.Strays(s.Name); !isKnown && len(moves) > 0 {
		return LeftData{Hostname: moves[0].From.Name(), Remedy: m.ReturnSteps(s.Name, moves[0].From.ID).String()}
	}
	return left
}

// origin returns the ID of the node on which the data of a slot was last restored or accepted, or else first written.
func (m *Model) origin(s *service, current slot) string {
	for _, note := range slices.Backward(m.policy.Runs.Restored) {
		if note.Service == s.Name && (note.NodeID == current.home || slices.Contains(current.earlier, note.NodeID)) {
			return note.NodeID
		}
	}
	first := current.home
	var next time.Time
	for _, t := range s.tasks {
		if t.Slot != current.Slot {
			continue
		}
		if t.started() && (t.State != "failed" || next.Sub(t.Created) > failedStart) {
			first = t.NodeID
		}
		next = t.Created
	}
	// Swarm keeps only a few tasks. Without the first one, the way back would look like a move.
	if next.Sub(s.Created) > firstTaskDelay && slices.Contains(s.Constraints, m.pin(current.home)) {
		return current.home
	}
	return first
}

// pin returns a constraint that only this node meets.
func (m *Model) pin(nodeID string) string {
	name := m.nodeName(nodeID)
	if slices.ContainsFunc(m.nodes, func(n node) bool { return n.Ready && n.ID != nodeID && n.Hostname == name }) {
		return "node.id==" + nodeID
	}
	return "node.hostname==" + name
}

// ReturnSteps says how a service gets the data that it has left on a node. It is empty if that
// node has left the swarm, or if a hold decides where the service runs.
func (m *Model) ReturnSteps(service, nodeID string) remedy.Remedy {
	s := m.service(service)
	i, exists := m.byID[nodeID]
	if s == nil || !exists {
		return nil
	}
	from := &m.nodes[i]
	switch _, isHeld := s.Hold(); {
	case isHeld:
		return nil
	case !from.Ready:
		return remedy.Say("Its data is on %s, which is down", from.Name()).
			Say("If %s is lost, run %s", from.Name(), remedy.Cmd("swarmdr recover plan")).
			Say("If %s returns, check the status again", from.Name())
	case s.Replicas > 1: // one constraint would send all replicas there
		return remedy.Say("The data of one replica is still on %s, so change the placement until a replica runs there again", from.Name())
	}
	return remedy.Say("To send it back to its data on %s, run %s", from.Name(), m.returnCommands(s, from))
}

// returnCommands returns a clause.
func (m *Model) returnCommands(s *service, to *node, flags ...string) remedy.Remedy {
	update := remedy.Cmd("docker service update", flags...)
	for _, c := range s.Constraints {
		if !constraint.NodeMatches(parseConstraints([]string{c}), to.object) {
			update = update.With("--constraint-rm", c)
		}
	}
	update = update.With("--constraint-add", m.pin(to.ID), s.Name)
	if to.Availability != Active {
		return remedy.Say("%s", m.activate(to)).Then(update)
	}
	return remedy.Say("%s", update)
}

func (m *Model) activate(n *node) remedy.Command {
	return remedy.Cmd("docker node update --availability active", m.reference(n))
}

// reference returns the argument that names a node in a command of Docker, which refuses an ambiguous name.
func (m *Model) reference(n *node) string {
	if slices.ContainsFunc(m.nodes, func(other node) bool { return other.ID != n.ID && other.Hostname == n.Name() }) {
		return n.ID
	}
	return n.Name()
}
