package workload

import (
	"fmt"
	"slices"
	"time"
)

// Move is a replica that Swarm has started on another node than the one with its local data.
type Move struct {
	// Placed has the node of the newest task.
	Placed
	// From is the node that the replica has left. If that node is gone, only its ID is known.
	From Node
	// Since is when the first remaining task after the move was created.
	Since time.Time
}

// DescribeMove returns a sentence about a moved service. It takes two host names.
func DescribeMove(to, from string) string {
	if to == from {
		return fmt.Sprintf("%s has joined again as a new node, and Swarm has started the service there without its earlier data.", to)
	}
	return fmt.Sprintf("Swarm has started it on %s, without the data that it had on %s.", to, from)
}

// Moves returns the moves that the remaining tasks show, and that no restore has followed. It omits excluded data,
// shared data, and services that only read.
func (m *Model) Moves() (all []Move) {
	for _, s := range m.services {
		writes := slices.ContainsFunc(m.tied(s), func(d Data) bool {
			return slices.ContainsFunc(s.MountsOf(d), func(one Mount) bool { return !one.ReadOnly })
		})
		if writes && !s.Job && m.Exclusion(s.Service) == "" {
			all = append(all, m.movesOf(s)...)
		}
	}
	return all
}

func (m *Model) movesOf(s *service) (all []Move) {
	homes := map[string]bool{}
	for _, t := range s.slots {
		homes[t.home] = true
	}
	for _, t := range s.slots {
		for _, id := range t.earlier {
			if homes[id] || homes[m.successor(id)] || m.wasRestoredSince(s, id, homes) {
				continue
			}
			move := Move{Placed: Placed{s.Name, t.home}, From: Node{ID: id}, Since: s.leftAt(t.Slot, id)}
			if i, exists := m.byID[id]; exists {
				move.From = m.nodes[i].Node
			}
			all = append(all, move)
		}
	}
	return all
}

// leftAt returns the creation of the task that followed the last one of a slot on a node.
func (s *service) leftAt(slot int, nodeID string) (at time.Time) {
	for _, t := range s.tasks {
		if t.Slot != slot || !t.started() {
			continue
		}
		if t.NodeID == nodeID {
			break
		}
		at = t.Created
	}
	return at
}
