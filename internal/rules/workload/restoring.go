package workload

import (
	"maps"
	"slices"
)

// Restoring records in a Hold that a restore of a home's data has begun. Until it has finished,
// the data counts as missing, whatever the node has.
type Restoring struct {
	// ID lets the node recognize the same restore after an interruption.
	ID string `json:"id"`
	// From is the ID of the home's node, and To is the ID of the node that gets the data.
	From string `json:"from"`
	To   string `json:"to"`
	// Backup is the name of the backup.
	Backup string `json:"backup"`
	// OnlyLost means that the restore leaves the intact pieces of the service's data alone. A recovery sets it.
	OnlyLost bool `json:"only_lost,omitempty"`
}

// IsRestoring reports whether a restore from or to a node has not finished.
func (h Hold) IsRestoring(nodeID string) bool {
	return slices.ContainsFunc(h.Restoring, func(r Restoring) bool { return r.From == nodeID || r.To == nodeID })
}

// isStrayOfRestore reports whether a task has ended without a container on the node that an unfinished restore fills
// in place of another. Swarm can assign a task to a joining node just after a hold has replaced that task.
//
// Elsewhere, such a task may have written data: it looks the same if it ran while its node was cut off.
func (s Service) isStrayOfRestore(t *Task) bool {
	if t.State != "shutdown" || t.HasContainer {
		return false
	}
	hold, _ := s.Hold()
	return slices.ContainsFunc(hold.Restoring, func(r Restoring) bool { return r.To == t.NodeID && r.From != r.To })
}

// IsMissing reports whether a node is among the Missing homes.
func (h Hold) IsMissing(nodeID string) bool {
	return slices.ContainsFunc(h.Missing, func(m Home) bool { return m.NodeID == nodeID })
}

// NewGuard returns a guard that allows a service on all nodes that have its data.
func (s DataService) NewGuard() Guard {
	g := (&service{Service: s.Service}).guard(s.Homes, func(Home) bool { return true })
	g.Completes = s.Completes
	return g
}

// AwaitData records in a held service that a home lacks its data.
func (s *Service) AwaitData(home Home) {
	h, held := s.Hold()
	h.Missing = slices.DeleteFunc(h.Missing, func(old Home) bool { return old.Stopped && old.NodeID == home.NodeID })
	if held && !h.IsMissing(home.NodeID) {
		h.Missing = append(h.Missing, home)
		s.setHold(h)
	}
}

// AwaitInPlaceOf records that a held service waits for a home, and no longer for the data that a node had.
func (s *Service) AwaitInPlaceOf(nodeID string, home Home) {
	if h, held := s.Hold(); held {
		h.Missing = append(slices.DeleteFunc(h.Missing, func(old Home) bool { return old.NodeID == nodeID || old.NodeID == home.NodeID }), home)
		s.setHold(h)
	}
}

// BeginRestore records a restore in a held service. It replaces an earlier one for the same home.
func (s *Service) BeginRestore(r Restoring) {
	if h, held := s.Hold(); held {
		h.Restoring = append(slices.DeleteFunc(h.Restoring, func(old Restoring) bool { return old.From == r.From }), r)
		s.setHold(h)
	}
}

// LimitRestore sets Hold.Mounts for a node. No targets stand for all mounts.
func (s *Service) LimitRestore(nodeID string, targets []string) {
	if h, held := s.Hold(); held {
		h.Mounts = maps.Collect(maps.All(h.Mounts))
		h.Mounts[nodeID] = targets
		if len(targets) == 0 {
			delete(h.Mounts, nodeID)
		}
		s.setHold(h)
	}
}

// CancelRestore records that a restore has failed without changing the data of its home.
func (s *Service) CancelRestore(r Restoring) {
	if h, held := s.Hold(); held {
		h.Restoring = slices.DeleteFunc(h.Restoring, func(old Restoring) bool { return old.ID == r.ID })
		h.Missing = slices.DeleteFunc(h.Missing, func(home Home) bool { return home.NodeID == r.From })
		s.setHold(h)
	}
}

// AddReplicaData records in a held service that a node has got the data of replicas.
func (s *Service) AddReplicaData(nodeID string, data []Data) {
	if h, held := s.Hold(); held && len(h.Slots) > 0 {
		h.addSlots(*s, nodeID, data)
		s.setHold(h)
	}
}

// FinishRestore records that the node r.To has the data of the home r.From.
func (s *Service) FinishRestore(r Restoring) {
	if h, held := s.Hold(); held {
		h.Restoring = slices.DeleteFunc(h.Restoring, func(old Restoring) bool { return old.ID == r.ID })
		if h.Restored == nil {
			h.Restored = map[string]string{}
		}
		h.Restored[r.To] = r.Backup
		s.setHold(h)
		s.MoveHome(r.From, r.To)
	}
}
