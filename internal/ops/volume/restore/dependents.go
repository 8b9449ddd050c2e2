package restore

import (
	"slices"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
)

// dependent is a home without a step of its own, whose tasks must wait for the data of other steps.
type dependent struct {
	service *inventory.Service
	// Unless home is Awaited, the restore stops its tasks, and its Data has only what the restore writes.
	home workload.Home
}

// nodeFor returns the ID of the node on which the dependent runs after a step. A home that waits follows its data.
func (s dependent) nodeFor(step *Step) string {
	if s.home.Awaited && s.home.NodeID == step.home.NodeID {
		return step.node.ID
	}
	return s.home.NodeID
}

// places resolves the data of the dependent on the node on which it runs after a step.
func (s dependent) places(step *Step) workload.Places {
	return step.model.PlacesOf(s.service.Name, s.nodeFor(step), s.home.Data...)
}

// targets returns the paths in the container at which the dependent sees what it waits for.
func (s dependent) targets(step *Step) []string {
	home, _ := homeOn(s.service, s.home.NodeID)
	return s.service.Targets(slices.DeleteFunc(slices.Clone(home.Data), func(d workload.Data) bool {
		return !s.places(step).Overlap(step.model.PlacesOf(s.service.Name, home.NodeID, d))
	})...)
}

// restoring returns the record of a step for the hold of the dependent.
func (s dependent) restoring(step *Step) workload.Restoring {
	record := step.restoring
	record.From = s.home.NodeID
	record.To = s.nodeFor(step)
	if record.To != step.node.ID {
		record.ID = record.To + record.ID
		record.Backup = volume.SharesOnly + record.Backup
	}
	return record
}

// mayHold reports whether a service may be stopped for a step. A restore beside the original leaves other services alone.
func (v *restoreView) mayHold(step *Step, s *inventory.Service) bool {
	isCopy := v.isTrial || v.IntoService != "" || v.IntoVolume != ""
	return !s.Job && !isNeverHeld(s) && (!isCopy || s.ID == step.service.ID)
}

// findDependents returns the homes that wait for data, and those that the pending steps must stop.
func (v *restoreView) findDependents(steps []*Step) (all []dependent) {
	for _, s := range v.Inventory.Services {
		for _, home := range s.Homes {
			hasStep := slices.ContainsFunc(steps, func(own *Step) bool {
				return own.Service == s.Name && (own.home.NodeID == home.NodeID || own.node.ID == home.NodeID)
			})
			if !home.Awaited {
				home.Data = v.disturbed(steps, s, home)
			}
			if !hasStep && len(home.Data) > 0 {
				all = append(all, dependent{s, home})
			}
		}
	}
	return all
}

func (v *restoreView) disturbed(steps []*Step, s *inventory.Service, home workload.Home) (all []workload.Data) {
	for _, step := range steps {
		for _, d := range step.disturbs(s, home) {
			if v.mayHold(step, s) && !slices.Contains(all, d) {
				all = append(all, d)
			}
		}
	}
	return all
}

// usersOf returns the IDs of the other services that a step may stop. The result does not change when they are held.
func (v *restoreView) usersOf(step *Step) (ids []string) {
	for _, s := range v.Inventory.Services {
		uses := slices.ContainsFunc(s.Homes, func(h workload.Home) bool { return step.concerns(dependent{s, h}.places(step)) })
		if uses && s.ID != step.service.ID && v.mayHold(step, s) {
			ids = append(ids, s.ID)
		}
	}
	return ids
}
