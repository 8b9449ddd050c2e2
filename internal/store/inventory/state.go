package inventory

import (
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// StateOf compares files that a node has measured with their copy in base, as the next backup would. It takes the zero
// value if the node has found no file. Data that may be empty in normal operation is then still intact.
func (s *Service) StateOf(base *volumes.Backup, nodeID string, d workload.Data, found volumes.Measurement) workload.DataState {
	old, _ := base.Part(d)
	if !old.Modified.IsZero() && old.Modified.Equal(found.Modified) && old.Files == found.Files && old.Size == found.Size {
		return workload.Unchanged
	}
	p := old
	p.Target = s.partFor(d).Target
	p.Measurement = found
	p.FileSystem = old.FileSystem // a new host has another one
	p.Created = old.Created
	p.Restore = old.Restore
	now := &volumes.Backup{NodeID: nodeID, ExcludedFiles: base.ExcludedFiles, Contents: volumes.Contents{Bytes: base.Bytes}}
	isReloaded := old.Dumped != "" && found.Files > 0 && s.wasRestoredSince(nodeID, d, base.Started) // its files may be far smaller
	switch {
	case isReloaded, len(s.comparePart(past{base: withoutChanged(base)}, now, p)) == 0:
		return workload.Intact
	case found.Files == 0:
		return workload.Empty
	}
	return workload.Depleted
}

// WhyOtherFiles returns a clause on why the files that a node has measured do not continue their copy in base, or "" if they may.
func (s *Service) WhyOtherFiles(base *volumes.Backup, nodeID string, now volumes.Part) string {
	old, _ := base.Part(now.Data)
	if !s.Writes(now.Data) || !s.compares(old) || s.wasRestoredSince(nodeID, now.Data, base.Started) {
		return ""
	}
	if _, isByHand := base.VolumeOptions[now.Source]; isByHand || len(s.MountOf(now.Data).Options) > 0 {
		now.Created = old.Created // its files outlive the volume
	}

	state := s.StateOf(base, nodeID, now.Data, now.Measurement)
	looksCopied := old.Database == "" && old.Files == now.Files && old.Size == now.Size // an empty database can have the old size
	if state == workload.Unchanged || looksCopied {
		return ""
	}
	if state.IsLost() {
		return now.Data.String() + " lacks much of what the backup has"
	}
	return replaced(old, now)
}
