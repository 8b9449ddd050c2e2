package recover

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// DataRestorer has the backups of the services' local data. Its types are internal, so only types of this
// module implement it.
type DataRestorer interface {
	// Choose returns a backup for each service and node that has one. It changes nothing.
	Choose(ctx context.Context, e *Evidence, services *workload.Model) ([]DataBackup, error)
	// RecordedHomes returns where the backups of the last call of Choose have seen the data of each service.
	RecordedHomes() map[string][]workload.Home
	// Restore carries out Services.Restores of the plan, and can be repeated. nodeIDs maps the old nodes to
	// those that have their places now. The services are held, and a service whose restore fails stays so. It sets
	// Restored or Kept in each element that needs nothing more.
	Restore(ctx context.Context, p *Plan, nodeIDs map[string]string) ([]Problem, error)
	// Audit compares what the services have now with their backups. It uses no conclusion of the plan.
	Audit(ctx context.Context, j *Journal) (workload.Audit, error)
}

// DataBackup is the backup of one service's data on one node.
type DataBackup struct {
	Service string `json:"service"`
	NodeID  string `json:"node_id"`
	// Name identifies the backup, and Started is the time of its data. Name is empty if no backup is usable.
	Name    string    `json:"name"`
	Started time.Time `json:"started"`
	// Unreadable means that the backup exists, but that the recovery lacks its key or does not trust its signer.
	Unreadable bool `json:"unreadable,omitempty"`
	// Stopped means that the service has no task.
	Stopped bool `json:"stopped,omitempty"`
	// Image is set if the backup has this image of the service, and not its data. The node may run the service.
	Image string `json:"image,omitempty"`
	// MovedFrom is the ID of the node that had the data, if the service runs on NodeID without it.
	MovedFrom string `json:"moved_from,omitempty"`
	// Predecessor is the ID of the node that has made the backup, if nothing shows that NodeID has got its data.
	Predecessor string `json:"predecessor,omitempty"`
	// Restored means that the run has restored the backup. Kept is a sentence on why that was not needed.
	Restored bool   `json:"restored,omitempty"`
	Kept     string `json:"kept,omitempty"`
	// Final means that a retirement has stopped the service before this backup, and that its new host has files already.
	Final bool `json:"final,omitempty"`
	// Local and Shares may be nil. A journal omits them.
	Local  *LocalData   `json:"-"`
	Shares *ShareChecks `json:"-"`
	// Probation is how long the tasks must keep running, if they kept failing while the backup was made.
	Probation time.Duration `json:"probation_ns,omitempty"`
	// FailingRemedy is the advice for tasks that fail on the restored data. It has no final period.
	FailingRemedy string `json:"failing_remedy,omitempty"`
}

func (b DataBackup) placed() workload.Placed {
	return workload.Placed{Service: b.Service, NodeID: b.NodeID}
}

func (b DataBackup) localData() []workload.Data {
	if b.Local == nil {
		return nil
	}
	return *b.Local
}

// LocalData is what a backup has of its node's own disks.
type LocalData []workload.Data

var (
	findDataStep    = Step{Kind: StepFindData, Text: "let the held services start on the hosts that have their data"}
	restoreDataStep = Step{Kind: StepRestoreData, Text: "restore the data of the services from their backups"}
	servicesStep    = Step{Kind: StepServices, Text: "check that the services run as before, and release those that have their data"}
)

// planData chooses the backups of the data that is missing.
func (p *Plan) planData() {
	if err := p.Evidence.backupsErr; err != nil {
		p.Warnings = append(p.Warnings, fmt.Sprintf("the backups of the volumes cannot be read, so their services may stay held: %v", err))
	}
	s := p.Services
	s.HasBackups = len(p.Evidence.backups) > 0
	fates := p.Fates()
	for _, b := range p.Evidence.backups {
		switch action := fates.Of(b.Service, b.NodeID).Action; {
		case b.Image != "":
			if p.mayNeedImage(b) {
				s.Images = append(s.Images, b)
			}
		case action == workload.Restore:
			s.Restores = append(s.Restores, b)
		case action == workload.ReportMove:
			s.Moved = append(s.Moved, b)
		}
	}
	s.Moved = append(s.Moved, p.unrecordedMoves(fates)...)
	s.Shares = p.Evidence.shareChecks()
	p.planFound(fates)
	if len(s.Shares)+len(s.Found) > 0 || slices.ContainsFunc(slices.Concat(s.Restores, s.Images, s.Moved), func(b DataBackup) bool { return b.Name != "" }) {
		p.Steps = append(p.Steps, restoreDataStep)
	}
	if outside := p.Evidence.services.Policy().Runs.Outside; len(outside) > 0 && p.Evidence.Snapshot != nil {
		p.Warnings = append(p.Warnings, "these containers ran outside the swarm, and are not recovered: "+strings.Join(outside, ", "))
	}
}

func (p *Plan) mayNeedImage(b DataBackup) bool {
	h, isMapped := p.HostOf(b.NodeID)
	needs, _ := find.First(p.Evidence.Hosts, func(h HostNeeds) bool { return h.NodeID == b.NodeID })
	isMissing := slices.ContainsFunc(needs.Missing, func(r workload.Requirement) bool { return r.Source == b.Image })
	isUnchecked := strings.Contains(b.Image, "@") && p.disturbs(b.NodeID) // no host is asked for a digest
	return isMapped && (isMissing || isUnchecked || h.Worker || p.Evidence.Snapshot != nil)
}

// unrecordedMoves returns the moves from lost nodes that only the tasks show.
func (p *Plan) unrecordedMoves(fates workload.Fates) (moved []DataBackup) {
	for _, m := range p.Evidence.unsettledMoves() {
		hasData := slices.Contains([]workload.DataAction{workload.Keep, workload.CheckOnReturn}, fates.Of(m.Service, m.NodeID).Action)
		if hasData && !m.From.Ready && p.isLost(m.From.ID) {
			moved = append(moved, DataBackup{Service: m.Service, NodeID: m.NodeID, MovedFrom: m.From.ID, Started: m.Since})
		}
	}
	return moved
}

// unsettledMoves returns the moves that have led away from the data, unless the backups know better. They do if they are from after the
// move, or if the service still gets them.
func (e *Evidence) unsettledMoves() (all []workload.Move) {
	services := e.services.DataServices()
	for _, m := range e.services.Moves() {
		s, _ := find.First(services, func(s workload.DataService) bool { return s.Name == m.Service })
		isDecided := slices.ContainsFunc(e.backups, func(b DataBackup) bool {
			return b.Image == "" && b.placed() == m.Placed && (s.Requested() || b.Started.After(m.Since))
		})
		isSame := func(other workload.Move) bool { return other.Placed == m.Placed && other.From.ID == m.From.ID }
		if !isDecided && slices.ContainsFunc(e.services.Strays(m.Service), isSame) {
			all = append(all, m)
		}
	}
	return all
}

// ExpectsBackups reports whether the plan has seen a backup of some data.
func (p *Plan) ExpectsBackups() bool { return p.Services != nil && p.Services.HasBackups }

// openRestores returns the restores that were neither done nor found needless.
func (p *Plan) openRestores() []DataBackup {
	if p.Services == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(p.Services.Restores), func(b DataBackup) bool { return b.Restored || b.Kept != "" })
}

// noteKept records why a restore is not needed, if the plan has one for this data.
func (p *Plan) noteKept(at workload.Placed, reason string) {
	for i, b := range p.Services.Restores {
		if b.placed() == at && !b.Restored {
			p.Services.Restores[i].Kept = reason
		}
	}
}

// appendMapping makes a token cover the hosts that replace workers, and the backups that the hosts would get.
// It does not matter which data is missing, so that the operator can copy some before the run. It adds nothing
// if there are neither, so the tokens of earlier releases stay valid.
func (p *Plan) appendMapping(facts []any) []any {
	for _, w := range p.Evidence.NewWorkers {
		facts = append(facts, w.NodeID, w.Host)
	}
	for _, b := range p.Evidence.backups {
		if _, isMapped := p.HostOf(b.NodeID); isMapped && b.Name != "" {
			facts = append(facts, b.NodeID, b.Name)
		}
		if p.KeepOld && b.MovedFrom != "" {
			facts = append(facts, b.MovedFrom, b.NodeID, b.Name)
		}
	}
	return facts
}
