package recover

import (
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// FoundData is the part of a backup that stays unused, because a host without this swarm's raft directory has files under the
// same names, or because its service runs on a new node already. They are audited before a service starts on them.
type FoundData struct {
	Backup DataBackup `json:"backup"`
	Data   LocalData  `json:"data"`
}

// MayHaveFound reports whether the new host of a node may have some data already.
func (p *Plan) MayHaveFound(at workload.Placed, d workload.Data) bool {
	_, isMapped := p.HostOf(at.NodeID)
	isFound := slices.ContainsFunc(p.Services.Found, func(f FoundData) bool { return f.Backup.placed() == at && slices.Contains(f.Data, d) })
	isFinal := slices.ContainsFunc(p.Services.Restores, func(b DataBackup) bool { return b.placed() == at && b.Final })
	return isMapped && (isFound || isFinal)
}

// planFound sets ServicePlan.Found.
func (p *Plan) planFound(fates workload.Fates) {
	for _, b := range p.Evidence.backups {
		h, isMapped := p.HostOf(b.NodeID)
		if !isMapped && b.Predecessor != "" {
			p.Services.Found = append(p.Services.Found, FoundData{b, b.localData()})
			continue
		}
		if !isMapped || h.Member || b.Name == "" || b.Final {
			continue
		}
		isInOtherSwarm := p.Evidence.hostsOtherSwarm(h)
		if p.Evidence.hasOldDisk(h) && !isInOtherSwarm {
			continue
		}
		fate := fates.Of(b.Service, b.NodeID)
		if fate.Action != workload.Keep && fate.Action != workload.Restore {
			continue
		}
		present := slices.DeleteFunc(slices.Clone(b.localData()), func(d workload.Data) bool { return !fate.IsPresent(d) })
		if len(present) == 0 {
			continue
		}

		p.Services.Found = append(p.Services.Found, FoundData{b, present})
		if isInOtherSwarm {
			text := fmt.Sprintf("Its files on %s may belong to the other swarm. The run keeps them, and prints the restore if they are not the old ones.", h)
			p.Warn(workload.Warning{Service: b.Service, Text: text})
		}
	}
}

// hostsOtherSwarm reports whether a host is this one, and has the raft directory of another swarm.
func (e *Evidence) hostsOtherSwarm(h MappedHost) bool {
	if !h.IsHere() && !h.sharesThisHost() {
		return false
	}
	if e.isInOtherSwarm() {
		return true
	}
	return e.Snapshot != nil && e.Snapshot.LocalCluster != "" && e.Snapshot.LocalCluster != e.Contents.ClusterID
}
