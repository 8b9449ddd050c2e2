package inventory

import (
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// StateOf compares files that a node has measured with their copy in base, as the next backup would. It takes the zero
// value if the node has found no file. Data that may be empty in normal operation is then still intact.
func (s *Service) StateOf(base *volumes.Backup, nodeID string, d workload.Data, found volumes.Measurement) workload.DataState {
	old, _ := base.Part(d)
	if found.IsUnchanged(old.Measurement) {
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
