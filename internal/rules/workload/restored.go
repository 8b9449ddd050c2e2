package workload

import (
	"slices"
	"time"
)

// Restored notes that a restore has filled a node. Until the next backup, nothing else shows that the service has
// its data there. Service is empty for a node that has replaced another one.
type Restored struct {
	Placed
	At time.Time `json:"at"`
}

// maxRestored limits the notes, which are in an object of the raft log.
const maxRestored = 200

// NoteRestored replaces the earlier note of that service and node.
func (r *Runs) NoteRestored(service, nodeID string, at time.Time) {
	note := Restored{Placed{service, nodeID}, at.UTC()}
	all := slices.DeleteFunc(slices.Clone(r.Restored), func(old Restored) bool { return old.Placed == note.Placed })
	all = append(all, note)
	r.Restored = all[max(len(all)-maxRestored, 0):]
}

// RestoredAt returns the zero time if no restore of the service on the node is known.
func (r Runs) RestoredAt(service, nodeID string) time.Time {
	for _, note := range r.Restored {
		if note.Placed == (Placed{service, nodeID}) {
			return note.At
		}
	}
	return time.Time{}
}

// LastRestored returns the time of the newest note, or the zero time.
func (r Runs) LastRestored() time.Time {
	if len(r.Restored) == 0 {
		return time.Time{}
	}
	return r.Restored[len(r.Restored)-1].At
}

// LastEnd returns when the last backup or restore ended, or the zero time.
func (r Runs) LastEnd() time.Time {
	if r.LastRestored().After(r.Ended) {
		return r.LastRestored()
	}
	return r.Ended
}

// wasRestoredSince reports whether one of the homes has got the data of a service after its last task on another node began.
func (m *Model) wasRestoredSince(s *service, left string, homes map[string]bool) bool {
	for id := range homes {
		if m.policy.Runs.RestoredAt(s.Name, id).After(s.lastStart[left]) {
			return true
		}
	}
	return false
}
