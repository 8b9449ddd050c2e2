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
	// ByMount means that Runs.RestoredMounts says which data was replaced. Otherwise the note stands for all of it.
	ByMount bool `json:"by_mount,omitempty"`
}

// RestoredMount notes that a restore has put a copy in the place of some data, or that a recovery has verified the
// files that were there.
type RestoredMount struct {
	Placed
	Data Data      `json:"data"`
	At   time.Time `json:"at"`
	// Finished is the time of the restored backup. Releases up to 982b1626 have not noted it.
	Finished time.Time `json:"finished,omitzero"`
	// From is the ID of the node on which the same service had that data when it was backed up. Releases up to 103ffecc have not noted it.
	From string `json:"from,omitempty"`
	// Chosen is the name of that backup if the operator has typed the restore.
	Chosen string `json:"chosen,omitempty"`
	// FoundOn is the file system of such verified files.
	FoundOn string `json:"found_on,omitempty"`
	// Directory identifies them, as in an OpenMount.
	Directory string `json:"directory,omitempty"`
	Gaps
}

// Gaps are what a copy of some data lacks.
type Gaps struct {
	// ExcludedFiles are patterns.
	ExcludedFiles []string `json:"excluded_files,omitempty"`
	// LiveDatabase means that it has a database which may be unusable.
	LiveDatabase bool `json:"live_database,omitempty"`
}

// ExcludedBeyond returns the patterns that only g has.
func (g Gaps) ExcludedBeyond(other Gaps) []string {
	return slices.DeleteFunc(slices.Clone(g.ExcludedFiles), func(pattern string) bool { return slices.Contains(other.ExcludedFiles, pattern) })
}

// AreWithin reports whether a copy with these gaps has all that a copy with the other gaps has.
func (g Gaps) AreWithin(other Gaps) bool {
	return len(g.ExcludedBeyond(other)) == 0 && (!g.LiveDatabase || other.LiveDatabase)
}

// maxRestored limits the notes, which are in an object of the raft log.
const maxRestored = 200

// NoteRestored replaces the earlier note of that service and node.
func (r *Runs) NoteRestored(service, nodeID string, at time.Time) {
	r.AddRestored(Restored{Placed: Placed{service, nodeID}, At: at.UTC()})
}

// AddRestoredMount replaces the earlier notes of that service, node and data.
func (r *Runs) AddRestoredMount(note RestoredMount) {
	r.CloseMount(note.Placed, note.Data)
	all := slices.DeleteFunc(slices.Clone(r.RestoredMounts), func(old RestoredMount) bool { return old.Placed == note.Placed && old.Data == note.Data })
	all = append(all, note)
	r.RestoredMounts = all[max(len(all)-2*maxRestored, 0):]
}

// AddRestored is NoteRestored for a whole note.
func (r *Runs) AddRestored(note Restored) {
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
func (r Runs) LastRestored() (last time.Time) {
	if n := len(r.Restored); n > 0 {
		last = r.Restored[n-1].At
	}
	if n := len(r.RestoredMounts); n > 0 && r.RestoredMounts[n-1].At.After(last) {
		last = r.RestoredMounts[n-1].At
	}
	return last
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
