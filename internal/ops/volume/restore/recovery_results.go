package restore

import (
	"errors"
	"slices"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// fulfill records the result of a step in the restore that the plan has promised.
func (s *Step) fulfill(promise *recovery.DataBackup) {
	isKept := s.hasOnlyKept() && len(s.OldPaths) == 0
	promise.Restored = s.Done && !isKept
	promise.Kept = ""
	if s.Done && isKept {
		promise.Kept = workload.DescribeKept(s.Hostname, s.present())
	}
}

// settle records what an earlier run or the operator has done about a promised restore. Without evidence, it records nothing.
func (r *recoveryRun) settle(promise *recovery.DataBackup, nodeID string) {
	if promise.Restored || promise.Kept != "" {
		return
	}
	s := r.Inventory.Service(promise.Service)
	if s == nil {
		promise.Kept = "The backup was not restored, because the service no longer exists or has no local data."
		return
	}
	if nodeID == "" && len(s.Homes) == 1 { // the operator has chosen another node
		nodeID = s.Homes[0].NodeID
	}
	switch hold, isHeld := s.Hold(); {
	case isHeld:
		promise.Restored = hold.Restored[nodeID] != ""
	case r.wasRestored(*promise, nodeID):
		promise.Restored = true
	case wasAccepted(s, *promise, nodeID):
		promise.Kept = "The backup was not restored, because the present data has a newer good backup."
	case !promise.Stopped && s.EndedHold == nil:
		promise.Kept = "The backup was not restored, because the service was released with its present data."
	}
}

// wasRestored reports whether the service of b has had a restore on a node since b was made.
func (r *recoveryRun) wasRestored(b recovery.DataBackup, nodeID string) bool {
	return r.Inventory.Model.Policy().Runs.RestoredAt(b.Service, nodeID).After(b.Started)
}

// wasAccepted reports whether a node has made a good backup of a service since b was made.
func wasAccepted(s *inventory.Service, b recovery.DataBackup, nodeID string) bool {
	it := volume.ItemOf(s, workload.Home{NodeID: nodeID})
	return it != nil && it.Good != nil && it.Good.NodeID == nodeID && it.Good.Started.After(b.Started)
}

// isIdleWithData reports whether files are in the way of the restore of a service without tasks.
func (s *Step) isIdleWithData() bool {
	return len(s.service.Homes) == 0 && s.hasMount(isPresent) && errors.Is(s.err, node.ErrHasData)
}

// settleIdle reports whether a service without tasks needs no restore because of the files that its prepared step has found.
func (r *recoveryRun) settleIdle(step *Step, promise *recovery.DataBackup) bool {
	if !step.isIdleWithData() {
		return false
	}
	r.settle(promise, step.node.ID)
	if !errors.As(step.err, new(wrongFilesError)) && !promise.Restored {
		step.Done = true
		step.fulfill(promise)
	}
	return promise.Restored || promise.Kept != ""
}

// stillMissing returns the data that the plan has promised for a node, and that no restore has supplied since.
func (r *recoveryRun) stillMissing(p *recovery.Plan, fates workload.Fates, nodeIDs map[string]string, nodeID string) (missing []workload.Data) {
	for old, now := range nodeIDs {
		if now == nodeID {
			missing = append(missing, fates.Promised(old)...)
		}
	}
	for _, b := range p.Services.Restores {
		if s := r.Inventory.Service(b.Service); s != nil && b.Restored && nodeIDs[b.NodeID] == nodeID {
			home, _ := homeOn(s, nodeID)
			model := r.Inventory.Model
			supplied := model.PlacesOf(s.Name, nodeID, home.Data...)
			missing = slices.DeleteFunc(missing, func(d workload.Data) bool { return supplied.Contain(model.PlaceOf(s.Name, nodeID, d)) })
		}
	}
	return missing
}
