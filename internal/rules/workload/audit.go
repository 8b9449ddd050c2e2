package workload

import (
	"slices"
	"time"
)

// Audit is the check that ends a recovery. See package audit.
type Audit struct {
	// Mounts are those that have a good backup, ordered by service.
	Mounts []AuditedMount `json:"mounts"`
	// Short are the services that run fewer tasks than they want, whether or not they did so before.
	Short []Shortfall `json:"short,omitempty"`
}

// MountState is the result of an audit for one mount.
type MountState string

// The states of a mount. All but MountOpen are a success.
const (
	MountRestored  MountState = "restored"
	MountEqual     MountState = "equal"
	MountContinued MountState = "continued"
	MountAccepted  MountState = "accepted"
	MountOpen      MountState = "open"
)

// AuditedMount is the data of a service on a node.
type AuditedMount struct {
	Placed
	Hostname string     `json:"hostname"`
	Data     Data       `json:"data"`
	State    MountState `json:"state"`
	// Backup is the name of the backup that the mount was restored from, or else compared with.
	Backup string `json:"backup"`
	// Reason is a clause on the evidence, or on what is wrong. It has the mount as its subject.
	Reason string `json:"reason"`
	// Remedy is set for an open mount.
	Remedy string `json:"remedy,omitempty"`
}

// Open returns the mounts that are not verified.
func (a Audit) Open() []AuditedMount {
	return slices.DeleteFunc(slices.Clone(a.Mounts), func(m AuditedMount) bool { return m.State != MountOpen })
}

// OpenMount notes that an audit could not verify some data. It lasts until a restore replaces that data, or the operator accepts it.
type OpenMount struct {
	Placed
	Data Data      `json:"data"`
	At   time.Time `json:"at"`
	// Backup and Reason are as in an AuditedMount.
	Backup string `json:"backup"`
	Reason string `json:"reason"`
	// Directory identifies the files that were judged. It is empty if the node could not look.
	Directory string `json:"directory,omitempty"`
	// Awaited means that the service was held for this data.
	Awaited  bool `json:"awaited,omitempty"`
	Accepted bool `json:"accepted,omitempty"`
}

// AddOpenMount replaces the earlier note of that service, node and data.
func (r *Runs) AddOpenMount(note OpenMount) {
	r.CloseMount(note.Placed, note.Data)
	r.OpenMounts = append(r.OpenMounts, note)
	r.OpenMounts = r.OpenMounts[max(len(r.OpenMounts)-2*maxRestored, 0):]
}

// CloseMount removes the note of an open mount.
func (r *Runs) CloseMount(at Placed, d Data) {
	r.OpenMounts = slices.DeleteFunc(slices.Clone(r.OpenMounts), func(old OpenMount) bool { return old.Placed == at && old.Data == d })
}

// EarlyAudit has the notes about the files that the hosts had before a recovery, when no swarm could store them.
type EarlyAudit struct {
	At       time.Time       `json:"at"`
	Verified []RestoredMount `json:"verified,omitempty"`
	Open     []OpenMount     `json:"open,omitempty"`
}

// AddEarlyAudit adds the notes about the hosts that have joined, under the node IDs that those have now. Later notes stay.
func (r *Runs) AddEarlyAudit(e EarlyAudit, nodeIDs map[string]string, now time.Time) {
	isDue := func(at Placed, d Data) bool {
		isRestored := slices.ContainsFunc(r.RestoredMounts, func(old RestoredMount) bool { return old.Placed == at && old.Data == d && old.At.After(e.At) })
		isOpen := slices.ContainsFunc(r.OpenMounts, func(old OpenMount) bool { return old.Placed == at && old.Data == d && old.At.After(e.At) })
		return at.NodeID != "" && !isRestored && !isOpen
	}
	for _, note := range e.Verified {
		note.NodeID = nodeIDs[note.NodeID]
		note.At = now
		if isDue(note.Placed, note.Data) {
			r.AddRestoredMount(note)
		}
	}
	for _, note := range e.Open {
		note.NodeID = nodeIDs[note.NodeID]
		note.At = now
		if isDue(note.Placed, note.Data) {
			r.AddOpenMount(note)
		}
	}
}

// AcceptMounts records the operator's choice for the selected open mounts.
func (r *Runs) AcceptMounts(isChosen func(OpenMount) bool) {
	r.OpenMounts = slices.Clone(r.OpenMounts)
	for i, note := range r.OpenMounts {
		r.OpenMounts[i].Accepted = note.Accepted || isChosen(note)
	}
}

// TaskData is the local data of a task that should be running, with the names that it has on the task's node.
type TaskData struct {
	NodeID  string
	Data    []Data
	Created time.Time
}

// DataOfTasks returns what Docker has assigned to the nodes now. It uses neither the history of the tasks nor a hold.
func (m *Model) DataOfTasks(serviceName string) (all []TaskData) {
	s := m.service(serviceName)
	if s == nil {
		return nil
	}
	expand := m.expander(s)
	for _, t := range s.slots {
		if _, exists := m.byID[t.NodeID]; !exists {
			continue
		}
		task := TaskData{NodeID: t.NodeID, Created: t.Created}
		for _, d := range s.data {
			task.Data = append(task.Data, Data{d.Kind, expand(d.Source, t.Slot, t.NodeID)})
		}
		all = append(all, task)
	}
	return all
}

// Short returns the services that run fewer tasks than they want. It omits those that are meant to complete.
func (m *Model) Short() []Shortfall {
	wanted := map[string]int{}
	for _, s := range m.services {
		wantsTasks := s.Replicas > 0 || (s.Global && m.countMatching(s) > 0)
		if wantsTasks && !s.Job && !s.Finished {
			wanted[s.ID] = max(s.Replicas, len(m.nodes))
		}
	}
	return slices.DeleteFunc(m.Shortfalls(wanted), func(f Shortfall) bool { return f.Running >= f.Expected })
}
