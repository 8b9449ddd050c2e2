package recover

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// DataRestorer has the backups of the services' local data. Its types are internal, so only types of this
// module implement it.
type DataRestorer interface {
	// Choose returns a backup for each service and node that has one. It changes nothing.
	Choose(ctx context.Context, e *Evidence, services *workload.Model) ([]DataBackup, error)
	// Restore carries out Services.Restores of the plan, and can be repeated. nodeIDs maps the old nodes to
	// those that have their places now. The services are held, and a service whose restore fails stays so.
	Restore(ctx context.Context, p *Plan, nodeIDs map[string]string) ([]Problem, error)
}

// DataBackup is the backup of one service's data on one node.
type DataBackup struct {
	Service string `json:"service"`
	NodeID  string `json:"node_id"`
	// Name identifies the backup, and Started is the time of its data.
	Name    string    `json:"name"`
	Started time.Time `json:"started"`
	// Stopped means that the service has no task.
	Stopped bool `json:"stopped,omitempty"`
	// Image is set if the backup has this image of the service, and not its data. The node may run the service.
	Image string `json:"image,omitempty"`
	// MovedFrom is the ID of the node that had the data, if the service runs on NodeID without it.
	MovedFrom string `json:"moved_from,omitempty"`
	// Local may be nil. A journal omits it.
	Local *LocalData `json:"-"`
}

// LocalData is what a backup has of its node's own disks.
type LocalData []workload.Data

var (
	restoreDataStep = Step{Kind: StepRestoreData, Text: "restore the data of the services from their backups"}
	servicesStep    = Step{Kind: StepServices, Text: "check that the services run as before, and release those that have their data"}
)

// planData chooses the backups of the data that is missing.
func (p *Plan) planData() {
	if err := p.Evidence.backupsErr; err != nil {
		p.Warnings = append(p.Warnings, fmt.Sprintf("the backups of the volumes cannot be read, so their services may stay held: %v", err))
	}
	p.Services.Restores = slices.DeleteFunc(slices.Clone(p.Evidence.backups), func(b DataBackup) bool {
		h, isMapped := p.HostOf(b.NodeID)
		if b.Image != "" || p.Services.Sharing.Omits(b.Service, b.NodeID) {
			return true
		}
		if b.Stopped { // only its host can tell whether it has the data
			return !p.removes(b.NodeID) && (!isMapped || (h.IsHere() && p.Evidence.Snapshot == nil))
		}
		return !isMapped || !slices.ContainsFunc(p.guards(), func(g workload.Guard) bool { return g.Service == b.Service && g.IsMissing(b.NodeID) })
	})
	p.Services.Images = slices.DeleteFunc(slices.Clone(p.Evidence.backups), func(b DataBackup) bool {
		h, isMapped := p.HostOf(b.NodeID)
		needs, _ := find(p.Evidence.Hosts, func(h HostNeeds) bool { return h.NodeID == b.NodeID })
		isMissing := slices.ContainsFunc(needs.Missing, func(r workload.Requirement) bool { return r.Source == b.Image })
		isUnchecked := strings.Contains(b.Image, "@") && p.disturbs(b.NodeID) // no host is asked for a digest
		mayNeedImage := isMissing || isUnchecked || h.Worker || p.Evidence.Snapshot != nil
		return b.Image == "" || !isMapped || !mayNeedImage
	})
	p.Services.Moved = slices.DeleteFunc(slices.Clone(p.Evidence.backups), func(b DataBackup) bool {
		return !p.isLost(b.MovedFrom) || p.removes(b.NodeID) || slices.Contains(p.Services.Restores, b)
	})
	if len(p.Services.Restores)+len(p.Services.Images)+len(p.Services.Moved) > 0 {
		p.Steps = append(p.Steps, restoreDataStep)
	}
	if outside := p.Evidence.services.Policy().Runs.Outside; len(outside) > 0 && p.Evidence.Snapshot != nil {
		p.Warnings = append(p.Warnings, "these containers ran outside the swarm, and are not recovered: "+strings.Join(outside, ", "))
	}
}

// isLost reports whether the recovery removes a node, replaces it or brings it back.
func (p *Plan) isLost(nodeID string) bool {
	h, isMapped := p.HostOf(nodeID)
	isSurvivor := h.IsHere() && p.Evidence.Snapshot == nil
	return p.removes(nodeID) || (isMapped && !isSurvivor)
}

// awaitsRestore reports whether the plan restores data of a home that its host was seen to lack. Files that have
// appeared there since are not that data: Swarm starts a global service as soon as the host joins.
func (p *Plan) awaitsRestore(home workload.Home) bool {
	needs, _ := find(p.Evidence.Hosts, func(h HostNeeds) bool { return h.NodeID == home.NodeID })
	return slices.ContainsFunc(needs.Missing, func(r workload.Requirement) bool {
		restores := func(b DataBackup) bool { return b.Service == r.Service && b.NodeID == home.NodeID }
		return slices.Contains(home.Data, r.Data) && slices.ContainsFunc(p.Services.Restores, restores)
	})
}

// appendMapping makes a token cover the hosts that replace workers, and the backups that the hosts would get.
// It does not matter which data is missing, so that the operator can copy some before the run. It adds nothing
// if there are neither, so the tokens of earlier releases stay valid.
func (p *Plan) appendMapping(facts []any) []any {
	for _, w := range p.Evidence.NewWorkers {
		facts = append(facts, w.NodeID, w.Host)
	}
	for _, b := range p.Evidence.backups {
		if _, isMapped := p.HostOf(b.NodeID); isMapped {
			facts = append(facts, b.NodeID, b.Name)
		}
	}
	return facts
}

// isTokenWithoutMapping reports whether an earlier release, whose token covered neither workers nor data, began
// this plan here.
func isTokenWithoutMapping(given string, p Plan, stateDir string) bool {
	j, err := OpenJournal(stateDir)
	if err != nil || j.Plan.Token != given || j.Plan.Mapping != nil {
		return false
	}
	p.Evidence.NewWorkers, p.Evidence.backups = nil, nil
	p.Steps = slices.DeleteFunc(slices.Clone(p.Steps), func(s Step) bool { return s.Kind == StepReplaceWorker })
	return token(&p) == given || isOldToken(given, p, stateDir) || isTokenWithoutOrigin(given, p, stateDir)
}
